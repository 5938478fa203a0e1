package seeds

import (
	"fmt"
	"io"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/seed"
)

// releasedNetwork is what release 2d28bcfb wrote for onNet0("10.0.0.11").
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

// adoptReleased creates a stopped VM with the seed that release 2d28bcfb wrote for root and a static address.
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

// adopt replaces the VM's seed with one in the legacy format, and imports the VM, which must keep it.
// The suite of releases compares that format with the bytes that the releases uploaded.
func (v *vm) adopt(t *testing.T, files seed.Files) {
	t.Helper()
	_, current := v.drive(t)
	files.MetaData = current["meta-data"]
	v.importWith(t, v.swap(t, seed.NewLegacyImage(files)))
}

// importWith imports the VM, which must keep its image and its instance id.
func (v *vm) importWith(t *testing.T, name records.Seed) {
	t.Helper()
	state := v.State.At(t, "seed")
	v.lab.NextRun(t)
	imported, diagnostics := v.lab.Import(t, "proxmox_vm", "", o{"vmid": vmid})
	if imported == nil {
		t.Fatal(diagnostics)
	}
	v.Resource = imported
	wantWarnings(t, v.change(t, nil))
	v.State.At(t, "seed").Want(t, o{"volume_id": name.String(), "instance_id": state["instance_id"]})
}

func TestReleasedSeedStaysUntilItsInputsChange(t *testing.T) {
	t.Parallel()
	v := newVM(t)
	v.adoptReleased(t, keyOne)
	released := v.State.At(t, "seed")
	v.change(t, running)
	starts := len(v.lab.PowerChanges())

	protocol.Must(t, v.lab.Hand.DeleteImage(t.Context(), "pve1", fmt.Sprint(released["volume_id"])))
	for _, changes := range []o{nil, {"description": "other"}, {"seed.storage": "local"}, {`network["net1"]`: device(secondMAC)}, {"node": "pve2"}} {
		wantWarnings(t, v.change(t, changes))
		v.State.At(t, "seed").Want(t, o{"sha256": released["sha256"], "instance_id": released["instance_id"]})
		if len(v.lab.PowerChanges()) != starts && changes["node"] == nil {
			t.Fatalf("%v restarted the VM", changes)
		}
	}

	wantWarnings(t, v.change(t, o{"seed.interfaces": onNet0("10.0.0.12")}), secondBoot, "applied earlier")
	v.State.Want(t, o{"ipv4_address": "10.0.0.11"})
	v.change(t, o{"power": "stopped"})
	v.change(t, running)
	v.State.Want(t, o{"ipv4_address": "10.0.0.12"})

	wantWarnings(t, v.change(t, o{"seed.interfaces": onNet0("10.0.0.13")}))
	v.State.Want(t, o{"ipv4_address": "10.0.0.13"})
	v.State.At(t, "seed").Want(t, o{"instance_id": released["instance_id"]})
}

func TestReleasedSeedWithANewInstance(t *testing.T) {
	t.Parallel()
	v := newVM(t)
	v.adoptReleased(t, keyOne)
	wantWarnings(t, v.change(t, o{"seed.user_data": countsRuns + "# Again.\n"}), newInstance, "postponed changes")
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

func TestReleasedSeedWithAnUnversionedSecret(t *testing.T) {
	t.Parallel()
	v := newVM(t)
	v.change(t, o{"seed.user_data_wo": countsRuns, "seed.user_data_wo_version": 1, "seed.interfaces": onNet0("10.0.0.11")})
	v.adopt(t, seed.Files{UserData: countsRuns, NetworkConfig: releasedNetwork})
	v.change(t, running)
	starts := len(v.lab.PowerChanges())
	for _, changes := range []o{{"seed.user_data_wo": countsRuns + "# Other.\n"}, {`network["net1"]`: device(secondMAC)}, {"seed.storage": "local"}} {
		wantWarnings(t, v.change(t, changes))
		if _, files := v.drive(t); files["network-config"] != releasedNetwork || len(v.lab.PowerChanges()) != starts {
			t.Fatalf("%v changed the format, or restarted the VM", changes)
		}
	}
	wantWarnings(t, v.change(t, o{"seed.instance_id": "two"}), newInstance)
	if _, files := v.drive(t); files["network-config"] == releasedNetwork {
		t.Error("a new instance has kept the legacy format")
	}
}
