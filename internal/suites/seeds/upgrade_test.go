package seeds

import (
	"fmt"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/seed"
)

var mixed = o{"seed.user_data": countsRuns, "seed.interfaces": onNet0("10.0.0.11"), "seed.dns": o{"servers": []any{"10.0.0.53", "2001:db8::2"}}}

// What the second format has: the vendor data of any seed, and the network of mixed.
const (
	formerVendorData = "#cloud-config\nupdates:\n    network:\n        when:\n            - boot\nmanage_etc_hosts: localhost\n"
	formerNetwork    = `version: 1
config:
    - type: physical
      name: eth0
      mac_address: bc:24:11:00:00:01
      subnets:
        - type: static
          address: 10.0.0.11/24
          gateway: 10.0.0.1
    - type: nameserver
      address:
        - 10.0.0.53
        - 2001:db8::2
`
)

func (v *vm) inheritMixed(t *testing.T) {
	t.Helper()
	v.change(t, mixed)
	v.inherit(t, formerNetwork)
}

func (v *vm) inheritLeased(t *testing.T) {
	t.Helper()
	v.change(t, o{"seed.user_data": countsRuns})
	v.inherit(t, "")
}

// inherit gives the VM a seed in the second format.
func (v *vm) inherit(t *testing.T, network string) {
	t.Helper()
	v.adopt(t, seed.Files{UserData: countsRuns, VendorData: formerVendorData, NetworkConfig: network})
}

func TestFormerSeedStaysUntilItsInputsChange(t *testing.T) {
	t.Parallel()
	for _, inherit := range []func(*vm, *testing.T){(*vm).inheritMixed, (*vm).inheritLeased} {
		v := newVM(t)
		inherit(v, t)
		former := v.State.At(t, "seed")
		for _, changes := range []o{running, {"description": "other"}, {`network["net1"]`: device(secondMAC)}} {
			wantWarnings(t, v.change(t, changes))
			v.State.At(t, "seed").Want(t, o{"volume_id": former["volume_id"]})
		}
		wantWarnings(t, v.change(t, o{"seed.interfaces": onNet0("10.0.0.12")}), rebuilt, maybeSecondBoot)
		v.State.Want(t, o{"ipv4_address": "10.0.0.12"})
		v.State.At(t, "seed").Want(t, o{"instance_id": former["instance_id"]})
	}
}

func TestFormerSeedFollowsChangesOutsideTerraform(t *testing.T) {
	t.Parallel()
	v := newVM(t)
	v.config = v.config.With(t, "network", o{"net0": o{"bridge": "vmbr0"}})
	v.change(t, nil)
	setMAC := func(mac string) {
		protocol.Must(t, v.lab.Hand.Configure(t.Context(), vmid, byhand.Params{"net0": "virtio=" + mac + ",bridge=vmbr0"}))
	}
	setMAC(firstMAC)
	v.inheritMixed(t)
	former := v.State.At(t, "seed")

	protocol.Must(t, v.lab.Hand.Configure(t.Context(), vmid, byhand.Params{"name": "other"}))
	v.change(t, nil)
	v.State.At(t, "seed").Want(t, o{"volume_id": former["volume_id"]})

	setMAC(secondMAC)
	v.Refresh(t)
	v.change(t, nil)
	if _, files := v.drive(t); !strings.Contains(files["network-config"], strings.ToLower(secondMAC)) {
		t.Errorf("the seed lacks the new MAC address:\n%s", files["network-config"])
	}
	v.State.At(t, "seed").Want(t, o{"instance_id": former["instance_id"]})
}

func TestFormerSeedWithAnUnversionedSecret(t *testing.T) {
	t.Parallel()
	v := newVM(t)
	v.change(t, o{"seed.user_data_wo": countsRuns, "seed.user_data_wo_version": 1})
	v.inherit(t, "")
	for data, want := range map[string]bool{countsRuns: false, countsRuns + "# Other.\n": true} {
		v.lab.NextRun(t)
		if _, plan := v.Plan(t, v.config.With(t, "seed.user_data_wo", data)); plan.Contains("without its version") != want {
			t.Errorf("want a warning: %t, got %s", want, plan)
		}
	}
}

func TestFormerSharedSeedIsWrittenAgainWithoutARestart(t *testing.T) {
	t.Parallel()
	lan := o{"eth0": o{"mac_address": firstMAC, "ipv4": static("10.0.0.11/24", "10.0.0.1")}}
	for network, more := range map[string]o{"": nil, formerNetwork: {"interfaces": lan, "dns": mixed["seed.dns"]}} {
		v := newVM(t)
		shared, config := v.lab.Manage(t, "proxmox_seed_iso"), with(t, o{"storage": "seeds", "user_data": countsRuns}, more)
		run(t, shared, config)
		name, _ := records.ParseSeed(fmt.Sprint(shared.State["volume_id"]))
		_, files := v.readImage(t, name.String())
		image, err := seed.NewImage(seed.Files{UserData: countsRuns, MetaData: files["meta-data"], VendorData: formerVendorData, NetworkConfig: network})
		protocol.Must(t, err)
		name = v.upload(t, name, image)
		shared.State = with(t, shared.State, o{"volume_id": name.String(), "sha256": name.Digest, "size": image.Size()})
		shared.Forget(t)
		shared.SetPrivate(t, "ctime", 0)
		shared.SetPrivate(t, "current_format", true)
		v.lab.NextRun(t)
		v.change(t, with(t, inDrive(name.String()), running))
		starts := len(v.lab.PowerChanges())

		config = config.With(t, "storage", "local")
		for _, what := range []string{"moved", "lost"} {
			if what == "lost" {
				protocol.Must(t, v.lab.Hand.DeleteImage(t.Context(), "pve1", fmt.Sprint(shared.State["volume_id"])))
			}
			wantWarnings(t, run(t, shared, config), rebuilt)
			v.change(t, inDrive(shared.State["volume_id"]))
			if len(v.lab.PowerChanges()) != starts {
				t.Fatalf("the %s image has restarted the VM", what)
			}
		}
		run(t, shared, config.With(t, "host_name", "www"))
		if shared.State["sha256"] == name.Digest {
			t.Error("a changed image has kept its digest")
		}
	}
}

// The refresh of a state without addresses has recorded such a value.
func TestFormerSeedWithoutARecordedMACStays(t *testing.T) {
	t.Parallel()
	v := newVM(t)
	v.inheritMixed(t)
	v.SetPrivate(t, "seed", o{"node": "pve1", "built_for": "name=web,net0="})
	v.WantEmpty(t, v.config)
}

func TestFormerSeedFollowsANewMAC(t *testing.T) {
	t.Parallel()
	v := newVM(t)
	v.inheritLeased(t)
	v.change(t, running)
	wantWarnings(t, v.change(t, o{"network": o{"net0": device(secondMAC)}}))
	if v.State["ipv4_address"] == nil {
		t.Error("the guest has no address")
	}
}
