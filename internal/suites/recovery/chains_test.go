package recovery_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// newChainLab returns a lab with vg, a shared LVM storage with snapshots as volume chains.
func newChainLab(t *testing.T) *protocol.Lab {
	t.Helper()
	lab := newLab(t, "full")
	do(t, lab, "POST", "/storage", "storage", "vg", "type", "lvm", "vgname", "vg0", "shared", "1", "content", "images", "snapshot-as-volume-chain", "1")
	return lab
}

func TestVolumeWithoutListedSizeOutlivesItsHolder(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab, config := newChainLab(t), object{"name": "data", "storage": "vg", "size_gib": 2, "node": "pve2"}
		volume := create(t, lab, "volume", config)
		volid := volume.State["volume_id"]
		user := vmOn("vg").With(t, "vmid", 20010).With(t, "power", "running").With(t, `disks["scsi1"]`, object{"volume": volid})
		vm, data := create(t, lab, "vm", user), lab.Contents(20010)

		listed, _ := lab.ReadDataSource(t, "proxmox_storage", object{"name": "vg", "node": "pve2"})
		all, _ := listed["volumes"].([]any)
		if len(all) != 2 || slices.ContainsFunc(all, func(each any) bool { fields, _ := each.(object); return fields["size_bytes"] == 0.0 }) {
			t.Errorf("got %v, want two volumes with sizes", all)
		}

		// The holder's configuration file is lost, and its node is still a member.
		protocol.Must(t, lab.Faults().MoveGuestConfig(20000, "pve3"))
		protocol.Must(t, lab.Faults().RemoveNode("pve3"))
		protocol.Must(t, lab.Faults().DeleteNodeDirectory("pve3"))
		settle(t, volume, protocol.Update, config).Planning.Single(t, "has lost its holder")
		volume.State.Want(t, object{"volume_id": volid, "protected": true, "size_gib": 2.0})
		vm.WantSettled(t, step{Config: user})
		if got := lab.Contents(20010); !maps.Equal(got, data) {
			t.Errorf("the VM contains %v, want %v", got, data)
		}
	})
}

func TestCopyWithoutListedSizeGoesWithItsVM(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := newChainLab(t)
		volid := create(t, lab, "volume", object{"name": "data", "storage": "vg", "size_gib": 2}).State["volume_id"]
		config := vmOn("vg").With(t, "vmid", 20010).With(t, `disks["scsi1"]`, object{"volume": volid})
		vm := create(t, lab, "vm", config)
		replaceFromBackup(t, vm, restoring(t, config, backUp(t, lab)))
		// A node activates the copy for a while, which changes the size that it lists.
		do(t, lab, "POST", "/nodes/pve1/qemu", "vmid", "20020", "scsi0", "vg:vm-20010-disk-1.qcow2")
		do(t, lab, "POST", "/nodes/pve1/qemu/20020/status/start")
		vm.Run(t, step{}).Planning.Errors().Single(t, "another guest uses its volumes") // Not also that the copy is an unknown disk.
		do(t, lab, "POST", "/nodes/pve1/qemu/20020/status/stop")
		do(t, lab, "DELETE", "/nodes/pve1/qemu/20020")
		settle(t, vm, protocol.Delete, nil)
		if got := volumesOn(t, lab, "vg", "images"); !slices.Equal(got, []string{fmt.Sprint(volid)}) {
			t.Errorf("the storage has %v, want only %v", got, volid)
		}
	})
}

// vmWithTPM is a running VM whose TPM state is on a storage.
func vmWithTPM(t *testing.T, storage string) object {
	t.Helper()
	return vmOn(storage).With(t, "vmid", 20010).With(t, "power", "running").With(t, "tpm", object{"version": "v2.0", "storage": storage}).
		With(t, "stop", object{"force": true})
}

func wantSnapshots(t *testing.T, lab *protocol.Lab, want ...string) {
	t.Helper()
	if got := lab.VolumeSnapshots("pve1", "vg:vm-20010-disk-0.qcow2"); !slices.Equal(got, want) {
		t.Errorf("the disk has the snapshots %v, want %v", got, want)
	}
}

func TestNewestSnapshotOfARunningTPM(t *testing.T) {
	t.Parallel()
	named := func(name string) object { return object{"vmid": 20010, "name": name} }
	const refusal = "while the VM is running"
	for name, wayOut := range map[string]func(*testing.T, *protocol.Lab, *protocol.Resource){
		"power": func(t *testing.T, _ *protocol.Lab, vm *protocol.Resource) {
			t.Helper()
			settle(t, vm, protocol.Update, vmWithTPM(t, "vg").With(t, "power", "stopped"))
		},
		"shutdown": func(t *testing.T, lab *protocol.Lab, _ *protocol.Resource) {
			t.Helper()
			do(t, lab, "POST", "/nodes/pve1/qemu/20010/status/shutdown", "forceStop", "1")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				lab := newChainLab(t)
				vm := create(t, lab, "vm", vmWithTPM(t, "vg"))
				older, newest := create(t, lab, "snapshot", named("older")), create(t, lab, "snapshot", named("newest"))
				settle(t, older, protocol.Delete, nil)
				settle(t, newest, protocol.Update, named("newest").With(t, "description", "kept"))
				wantRejected(t, newest, step{}, refusal, "qm shutdown 20010", `power = "stopped"`)
				renamed := newest.Run(t, step{Config: named("renamed")})
				renamed.Diagnostics().Single(t, refusal, "qm shutdown 20010", "create_before_destroy")
				wantRejected(t, newest, step{Config: named("newest").With(t, "vmid", 20011)}, refusal)
				wantRejected(t, newest, step{Config: named("newest").With(t, "include_ram", true)}, refusal)
				wantRejected(t, newest, step{Config: named("newest"), Replace: true}, refusal)
				wantSnapshots(t, lab, "newest")

				wayOut(t, lab, vm)
				settle(t, newest, protocol.Delete, nil)
				wantSnapshots(t, lab)
				settle(t, vm, protocol.Delete, nil)
			})
		})
	}
}

func TestTPMSnapshotsThatPVEDeletes(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab, config := newChainLab(t), object{"vmid": 20010, "name": "before"}
		vm := create(t, lab, "vm", vmWithTPM(t, "local-lvm"))
		settle(t, create(t, lab, "snapshot", config), protocol.Delete, nil)
		settle(t, vm, protocol.Delete, nil)

		// A destroy deletes the snapshots inside a proxmox_volume once it has stopped the VM.
		volid := fmt.Sprint(create(t, lab, "volume", object{"name": "data", "storage": "vg", "size_gib": 1}).State["volume_id"])
		vm = create(t, lab, "vm", vmWithTPM(t, "vg").With(t, `disks["scsi1"]`, object{"volume": volid}))
		do(t, lab, "POST", "/nodes/pve1/qemu/20010/snapshot", "snapname", "manual")
		settle(t, vm, protocol.Delete, nil)
		if got := lab.VolumeSnapshots("pve1", volid); len(got) > 0 {
			t.Errorf("the volume still has the snapshots %v", got)
		}
	})
}

// The order of a destroy and of create_before_destroy is the CLI's.
func TestAccSnapshotOfARunningTPM(t *testing.T) {
	acctest.NeedLab(t, "it needs a spare LVM volume group, and reads the snapshots of a volume")
	t.Parallel()
	target := acctest.New(t, pvelab.Options{Speed: 1000})
	_, err := target.Lab.Do("POST", "/storage", map[string]string{"storage": "vg", "type": "lvm", "vgname": "vg0", "content": "images", "snapshot-as-volume-chain": "1"})
	acctest.Must(t, err)
	workspace := target.Workspace(t)
	for _, name := range []string{"first", "second"} {
		acctest.Must(t, workspace.Write(target.Provider()+fmt.Sprintf(`
resource "proxmox_vm" "win" {
  name  = "win"
  node  = "pve1"
  vmid  = %d
  disks = { scsi0 = { storage = "vg", size_gib = 1 } }
  tpm   = { storage = "vg", version = "v2.0" }
}
resource "proxmox_snapshot" "before" {
  vmid = proxmox_vm.win.vmid
  name = %q
  lifecycle { create_before_destroy = true }
}`, target.First, name)))
		acctest.MustRun(t, workspace, "apply", "-auto-approve")
	}
	if got := target.Lab.VolumeSnapshots("pve1", fmt.Sprintf("vg:vm-%d-disk-0.qcow2", target.First)); !slices.Equal(got, []string{"second"}) {
		t.Errorf("the disk has the snapshots %v, want only the second", got)
	}
	if output, err := workspace.Run(t.Context(), "plan", "-destroy"); err == nil || !strings.Contains(output, "shutdown") {
		t.Fatalf("the plan of the destroy does not ask for a shutdown: %v\n%s", err, output)
	}
	_, err = target.Lab.Do("POST", fmt.Sprintf("/nodes/pve1/qemu/%d/status/shutdown", target.First), map[string]string{"forceStop": "1"})
	acctest.Must(t, err)
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
	if got := target.Lab.Contents(target.First); len(got) > 0 {
		t.Errorf("the VM still has %v", got)
	}
}
