package seeds

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/seed"
)

// releasedNetwork is what the oldest format has for onNet0("10.0.0.11").
const releasedNetwork = `version: 2
ethernets:
    eth0:
        match:
            macaddress: bc:24:11:00:00:01
        set-name: eth0
        dhcp4: false
        dhcp6: false
        addresses:
            - 10.0.0.11/24
        routes:
            - to: 0.0.0.0/0
              via: 10.0.0.1
`

// adoptReleased creates a stopped VM with the files that the oldest format has for root and a static address.
func (v *vm) adoptReleased(t *testing.T, key string) {
	t.Helper()
	v.change(t, o{"seed.user_data": countsRuns, "seed.user": "root", "seed.ssh_keys": []any{key}, "seed.interfaces": onNet0("10.0.0.11")})
	v.deriveWithKey(t, "root", key)
	v.adopt(t, seed.Files{UserData: countsRuns, VendorData: "#cloud-config\nuser:\n    name: root\n", NetworkConfig: releasedNetwork})
}

func (v *vm) store(t *testing.T, volid string, image *seed.Image) {
	t.Helper()
	content, err := io.ReadAll(image.Open())
	protocol.Must(t, err)
	protocol.Must(t, v.lab.Hand.UploadImage(t.Context(), "pve1", volid, content))
}

// upload stores an image under the digest of its bytes, as releases did.
func (v *vm) upload(t *testing.T, name records.Seed, image *seed.Image) records.Seed {
	t.Helper()
	var err error
	name.Digest, err = image.SHA256()
	protocol.Must(t, err)
	v.store(t, name.String(), image)
	return name
}

// swap uploads an image, and puts it into the VM's drive.
func (v *vm) swap(t *testing.T, image *seed.Image) records.Seed {
	t.Helper()
	state := v.State.At(t, "seed")
	name, _ := records.ParseSeed(fmt.Sprint(state["volume_id"]))
	name = v.upload(t, name, image)
	protocol.Must(t, v.lab.Hand.Configure(t.Context(), vmid, byhand.Params{fmt.Sprint(state["slot"]): name.String() + ",media=cdrom"}))
	return name
}

// adopt gives the VM an image with an opaque digest, and the state that belongs to it. The next plan must be empty.
// The suite of releases has the real images and states.
func (v *vm) adopt(t *testing.T, files seed.Files) {
	t.Helper()
	_, current := v.drive(t)
	files.MetaData = current["meta-data"]
	image, err := seed.NewImage(files)
	protocol.Must(t, err)
	name := v.swap(t, image)
	protocol.Must(t, v.lab.Hand.Task(t.Context(), http.MethodDelete, "/nodes/pve1/storage/seeds/content/"+url.PathEscape(fmt.Sprint(v.State.At(t, "seed")["volume_id"])), nil))
	v.State = with(t, v.State, o{"seed.volume_id": name.String(), "seed.sha256": name.Digest, "seed.size": image.Size()})
	v.lab.NextRun(t)
	v.Forget(t)
	v.SetPrivate(t, "seed", o{"node": "pve1", "current": files.VendorData == formerVendorData})
	v.WantEmpty(t, v.config) // As with -refresh=false.
	v.WantSettled(t, protocol.Step{Config: v.config})
	v.Refresh(t)
}

// reimport imports the VM, and applies its configuration.
func (v *vm) reimport(t *testing.T) protocol.Diagnostics {
	t.Helper()
	v.lab.NextRun(t)
	imported, diagnostics := v.lab.Import(t, "proxmox_vm", "", o{"vmid": vmid})
	if imported == nil {
		t.Fatal(diagnostics)
	}
	v.Resource = imported
	return v.change(t, nil)
}

// importWith imports the VM, which must keep its image and its instance id.
func (v *vm) importWith(t *testing.T, name records.Seed) {
	t.Helper()
	state := v.State.At(t, "seed")
	wantWarnings(t, v.reimport(t))
	v.State.At(t, "seed").Want(t, o{"volume_id": name.String(), "instance_id": state["instance_id"]})
}

func TestReleasedSeedStaysUntilItsInputsChange(t *testing.T) {
	t.Parallel()
	v := newVM(t)
	v.adoptReleased(t, keyOne)
	released := v.State.At(t, "seed")
	for _, changes := range []o{running, {"description": "other"}, {`network["net1"]`: device(secondMAC)}} {
		wantWarnings(t, v.change(t, changes))
		v.State.At(t, "seed").Want(t, o{"volume_id": released["volume_id"]})
	}

	wantWarnings(t, v.change(t, o{"seed.interfaces": onNet0("10.0.0.12")}), rebuilt, maybeSecondBoot, "applied earlier")
	v.State.Want(t, o{"ipv4_address": "10.0.0.11"})
	v.change(t, o{"power": "stopped"})
	v.change(t, running)
	v.State.Want(t, o{"ipv4_address": "10.0.0.12"})

	wantWarnings(t, v.change(t, o{"seed.interfaces": onNet0("10.0.0.13")}))
	v.State.Want(t, o{"ipv4_address": "10.0.0.13"})
	v.State.At(t, "seed").Want(t, o{"instance_id": released["instance_id"]})
}

func TestReleasedSeedWarnsOfANewMAC(t *testing.T) {
	t.Parallel()
	v := newVM(t)
	v.change(t, o{"seed.user_data": countsRuns})
	v.adopt(t, seed.Files{UserData: countsRuns})
	wantWarnings(t, v.change(t, o{"network": o{"net0": device(secondMAC)}}), networkLost)
}

func TestReleasedSeedIsRebuiltWithoutARestartOrReplacement(t *testing.T) {
	t.Parallel()
	for name, changes := range map[string]o{"lost": nil, "moved": {"seed.storage": "local"}, "migrated": {"node": "pve2"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			v := newVM(t)
			v.config = v.config.With(t, "seed.replace_on_change", true)
			v.adoptReleased(t, keyOne)
			v.change(t, running)
			released, uid, starts := v.State.At(t, "seed"), v.State["uid"], len(v.lab.PowerChanges())
			if changes == nil {
				protocol.Must(t, v.lab.Hand.DeleteImage(t.Context(), "pve1", fmt.Sprint(released["volume_id"])))
			}
			wantWarnings(t, v.change(t, changes), rebuilt, "applied earlier")
			v.State.Want(t, o{"uid": uid, "reboot_required": []any{}})
			v.State.At(t, "seed").Want(t, o{"instance_id": released["instance_id"]})
			if v.State.Get(t, "seed.sha256") == released["sha256"] {
				t.Error("the image has kept its opaque digest")
			}
			if len(v.lab.PowerChanges()) != starts && name != "migrated" {
				t.Error("the VM has restarted")
			}
		})
	}
}

func TestImportedReleasedSeedKeepsItsInstance(t *testing.T) {
	t.Parallel()
	v := newVM(t)
	v.adoptReleased(t, keyOne)
	id := v.State.Get(t, "seed.instance_id")
	v.reimport(t).WantContains(t, rebuilt)
	v.State.At(t, "seed").Want(t, o{"instance_id": id})
}

func TestReleasedSeedWithANewInstance(t *testing.T) {
	t.Parallel()
	v := newVM(t)
	v.adoptReleased(t, keyOne)
	wantWarnings(t, v.change(t, o{"seed.user_data": countsRuns + "# Again.\n"}), newInstance, rebuilt, "applied earlier")
}

func TestReleasedSeedWithANewMAC(t *testing.T) {
	t.Parallel()
	v := newVM(t)
	v.change(t, o{"seed.user_data": countsRuns})
	v.adopt(t, seed.Files{UserData: countsRuns})
	wantWarnings(t, v.change(t, o{"network": o{"net0": device(secondMAC)}}), networkLost, "seed.interfaces")
	wantWarnings(t, v.change(t, o{"seed.host_name": "web"}))
	wantWarnings(t, v.change(t, o{"seed.interfaces": onNet0("10.0.0.11")}), secondBoot)
}
