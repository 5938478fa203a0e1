package vm_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// A restore adds the older volumes with its VMID as unused disks. They are not the VM's own, even
// while it is unfinished.
func TestUnfinishedRestoreDoesNotDestroyOlderVolumes(t *testing.T) {
	t.Parallel()
	const older = "local-lvm:vm-20000-disk-0"
	d := newDevice(t, "9.2")
	unmanagedDisk(t, d, 100, "local-lvm")
	restored := block{"name": "db", "node": "pve1", "vmid": 20000, "restore_from": d.backUp(t, 100)}
	protocol.Must(t, d.lab.Hand.Call(t.Context(), http.MethodPost, "/nodes/pve1/storage/local-lvm/content",
		byhand.Params{"vmid": 20000, "filename": "vm-20000-disk-0", "size": "1G"}, nil))
	_, err := d.lab.Faults().AddTask(pvelab.TaskFault{Type: "qmstart", Exit: "start failed: QEMU exited with code 1"})
	protocol.Must(t, err)
	d.try(t, restored).Errors().WantContains(t, "start failed")
	d.State.Want(t, block{"provisioned": false})
	d.has(t, map[string]string{"unused0": older})

	d.lab.NextRun(t)
	d.wantPlanError(t, nil, "it has disks that are not configured", "unused0="+older)
	d.DestroyUnplanned(t).Errors().WantContains(t, "unused0="+older)
	if d.volumeSize(t, older) == 0 {
		t.Fatalf("%s was deleted", older)
	}

	// The restored disk is its own.
	protocol.Must(t, d.lab.Hand.Configure(t.Context(), 20000, byhand.Params{"delete": "unused0"}))
	d.lab.NextRun(t)
	if errors := d.try(t, nil).Errors(); len(errors) != 0 {
		t.Error(errors)
	}
}

func TestBackupWithoutItsEFIDiskIsRejected(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	unmanagedDisk(t, d, 100, "local-lvm")
	protocol.Must(t, d.lab.Hand.Configure(t.Context(), 100, byhand.Params{"efidisk0": "local-lvm:1"}))
	original, err := d.lab.Hand.Config(t.Context(), 100)
	protocol.Must(t, err)
	backup := d.backUp(t, 100)
	protocol.Must(t, d.lab.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/qemu", byhand.Params{"vmid": 101, "archive": backup}))
	if byHand, err := d.lab.Hand.Config(t.Context(), 101); err != nil || byHand["efidisk0"] != original["efidisk0"] {
		t.Errorf("a restored VM has the EFI disk %q (%v), want the original's %q", byHand["efidisk0"], err, original["efidisk0"])
	}

	restored := block{"name": "copy", "node": "pve1", "vmid": 20000, "power": "stopped", "restore_from": backup}
	for _, more := range []block{{}, {"bios": "ovmf"}, {"drop": []any{"efidisk0"}}} {
		d.wantPlanError(t, merged(restored, more), "Cannot restore efidisk0: the backup does not contain it", "adopt:")
	}

	protocol.Must(t, d.lab.Hand.Configure(t.Context(), 101, byhand.Params{"bios": "ovmf"}))
	d.lab.NextRun(t)
	if errors := d.try(t, merged(restored, block{"restore_from": d.backUp(t, 101)})).Errors(); len(errors) != 0 {
		t.Error(errors)
	}
}
