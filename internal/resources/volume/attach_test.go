package volume_test

import (
	"fmt"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestVMPlanRejectsInvalidAttachments(t *testing.T) {
	t.Parallel()
	lab := newLab(t, "9.2")
	_, volid := created(t, lab, "local-zfs")
	do(t, lab, "POST", "/nodes/pve1/qemu", "vmid", "100", "scsi0", "local-lvm:1")
	disks := func(disks object) object { return vmWith(volid, object{"disks": disks}) }
	for words, config := range map[string]object{
		"local storage with ha":          vmWith(volid, object{"ha": object{}}),
		"local storage with replication": vmWith(volid, object{"storage": "local-zfs", "replication": object{"pve2": object{}}}),
		"local storage with node pve2":   vmWith(volid, object{"node": "pve2"}),
		"Cannot attach a volume twice":   disks(object{"scsi1": object{"volume": volid}, "scsi2": object{"volume": volid}}),
		"one of the VM's own drives":     disks(object{"scsi0": object{"volume": volid}}),
		"Cannot set size_gib":            disks(object{"scsi1": object{"volume": volid, "size_gib": 2.0}}),
		"outside vmid_range":             vmWith("local-lvm:vm-100-disk-0", nil),
		"is not a proxmox_volume":        vmWith("local-zfs:vm-20000-disk-5", nil),
		"must be the volume_id":          vmWith("local-zfs:10", nil),
	} {
		lab.NextRun(t)
		wantRefused(t, lab.Manage(t, "proxmox_vm"), config, words)
	}

	vm := lab.Manage(t, "proxmox_vm")
	apply(t, lab, vm, vmWith(volid, nil))
	refresh(t, lab, vm)
	wantRefused(t, vm, vmWith(volid, object{"ha": object{}}), "local storage with ha")
	wantRefused(t, vm, vmWith(volid, object{"node": "pve2"}), "local storage with node pve2")
	wantRefused(t, lab.Manage(t, "proxmox_vm"), vmWith(volid, object{"name": "second"}), "Cannot attach a volume twice")
}

func TestVMPlanRejectsBeforeTheVolumeExists(t *testing.T) {
	t.Parallel()
	lab := newLab(t, "9.2")
	if plan, diagnostics := lab.Manage(t, "proxmox_volume").Plan(t, volumeOn("local-lvm", nil)); plan == nil {
		t.Fatal(diagnostics)
	}
	wantRefused(t, lab.Manage(t, "proxmox_vm"), vmWith(protocol.Unknown, object{"ha": object{}}), "local storage with ha")
	if plan, diagnostics := lab.Manage(t, "proxmox_vm").Plan(t, vmWith(protocol.Unknown, nil)); plan == nil {
		t.Fatal(diagnostics)
	}
	wantRefused(t, lab.Manage(t, "proxmox_vm"), vmWith(protocol.Unknown, object{"name": "second"}), "Cannot attach a volume twice")
}

func TestDeletionIsRefusedWhicheverIsPlannedFirst(t *testing.T) {
	t.Parallel()
	lab := newLab(t, "9.2")
	volume, volid := created(t, lab, "local-lvm")
	vm := lab.Manage(t, "proxmox_vm")
	apply(t, lab, vm, vmWith(volid, nil))

	refresh(t, lab, vm, volume)
	vm.Plan(t, vmWith(volid, nil))
	wantRefused(t, volume, nil, "it is in use")

	refresh(t, lab, vm, volume)
	plan, diagnostics := volume.Plan(t, nil)
	if diagnostics.Contains("in use") {
		t.Errorf("the run may still destroy the VM, but: %s", diagnostics)
	}
	wantRefused(t, vm, vmWith(volid, object{"disks": nil}), "it is in use")
	plan.Apply(t).Errors().WantContains(t, "it is in use")

	refresh(t, lab, vm, volume)
	vm.Plan(t, nil)
	if _, diagnostics := volume.Plan(t, nil); len(diagnostics) != 0 {
		t.Errorf("destroying both: want no diagnostics, got: %s", diagnostics)
	}
}

func TestAttachSwapAndDetachOnARunningVM(t *testing.T) {
	t.Parallel()
	lab := newLab(t, "9.2")
	_, first := created(t, lab, "shared-nfs")
	other := lab.Manage(t, "proxmox_volume")
	apply(t, lab, other, volumeOn("local-lvm", object{"name": "other", "size_gib": 2.0}))
	vm := lab.Manage(t, "proxmox_vm")
	bare := vmWith(nil, object{"disks": nil})
	destroyed := vmWith(nil, object{"disks": object{"scsi1": object{"volume": first, "on_removal": "destroy"}}})
	for _, config := range []object{bare, vmWith(first, nil), vmWith(other.State["volume_id"], nil), destroyed, bare} {
		apply(t, lab, vm, config)
		wantEmpty(t, lab, vm, config)
	}
	do(t, lab, "PUT", "/nodes/pve1/qemu/20002/config", "scsi1", fmt.Sprint(other.State["volume_id"]))
	vm.Run(t, protocol.Step{Config: vmWith(first, nil)}).Planning.Errors().Single(t, "Cannot add scsi1", "remove that volume from the guest first")
	do(t, lab, "PUT", "/nodes/pve1/qemu/20002/config", "delete", "scsi1")
	apply(t, lab, vm, vmWith(first, nil))
	if real := configOf(t, lab, 20002); !strings.HasPrefix(real["scsi1"], first+",") || real["unused0"] != "" || lab.Contents(20000)["scsi0"] == "" || lab.Contents(20001)["scsi0"] == "" {
		t.Errorf("the VM has %v, want the first volume in scsi1, no unused disk, and both volumes intact", real)
	}
}

func TestANodeThatIsDownBlocksOnlyTheVolumeOfItsVM(t *testing.T) {
	t.Parallel()
	lab := newLab(t, "9.2")
	_, used := created(t, lab, "shared-nfs")
	free := lab.Manage(t, "proxmox_volume")
	apply(t, lab, free, volumeOn("shared-nfs", object{"name": "free"}))
	apply(t, lab, lab.Manage(t, "proxmox_vm"), vmWith(used, object{"node": "pve3"}))
	protocol.Must(t, lab.Faults().NodeOffline("pve3"))

	apply(t, lab, lab.Manage(t, "proxmox_vm"), vmWith(free.State["volume_id"], object{"name": "other"}))
	wantRefused(t, lab.Manage(t, "proxmox_vm"), vmWith(used, nil), "VM 20002 on pve3 cannot be reached")
}

func TestSnapshotsOfADestroyedVMLeaveTheVolume(t *testing.T) {
	t.Parallel()
	lab := newLab(t, "9.2")
	_, volid := created(t, lab, "local-lvm")
	vm := lab.Manage(t, "proxmox_vm")
	apply(t, lab, vm, vmWith(volid, object{"storage": "local-lvm"}))
	do(t, lab, "POST", "/nodes/pve1/qemu/20001/snapshot", "snapname", "nightly")
	before := lab.Counters().Snapshot()
	apply(t, lab, vm, nil)
	if calls := lab.Counters().Snapshot().Sub(before).Requests; calls["DELETE /nodes/{node}/qemu/{vmid}/snapshot/{snapname}"] != 1 {
		t.Errorf("the destroy sent %v, want one snapshot deletion", calls)
	}
}

func TestVolumeIsInOneBackupAndIsNotRestored(t *testing.T) {
	t.Parallel()
	lab := newLab(t, "9.2")
	_, volid := created(t, lab, "local-lvm")
	vm := lab.Manage(t, "proxmox_vm")
	apply(t, lab, vm, vmWith(volid, nil))
	var holding []string
	for _, vmid := range []string{"20000", "20001"} {
		do(t, lab, "POST", "/nodes/pve1/vzdump", "vmid", vmid, "storage", "local")
		listed, _ := do(t, lab, "GET", "/nodes/pve1/storage/local/content", "content", "backup", "vmid", vmid).([]any)
		backup, _ := listed[0].(map[string]any)
		for line := range strings.Lines(fmt.Sprint(do(t, lab, "GET", "/nodes/pve1/vzdump/extractconfig", "volume", fmt.Sprint(backup["volid"])))) {
			if strings.Contains(line, volid) && !strings.Contains(line, "backup=0") {
				holding = append(holding, fmt.Sprint(backup["volid"]))
			}
		}
	}
	if len(holding) != 1 || !strings.Contains(holding[0], "-20001-") {
		t.Fatalf("the volume is in the backups %v, want only that of VM 20001", holding)
	}

	apply(t, lab, vm, nil)
	restored := vmWith(volid, object{"restore_from": holding[0]})
	apply(t, lab, vm, restored).WantContains(t, "A proxmox_volume is not restored")
	wantEmpty(t, lab, vm, restored)
	if real := configOf(t, lab, 20002); !strings.HasPrefix(real["scsi1"], volid+",") || real["unused0"] == "" {
		t.Errorf("the restored VM has %v, want the volume in scsi1 and the restored copy in unused0", real)
	}
}
