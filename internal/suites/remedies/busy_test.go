package remedies

import (
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/pvelab"
)

// The tests of this file apply a change while a backup runs, or while another task has the storage's lock.

var (
	containerTemplate = set("as_template", true, "vmid", 9100)
	secureBoot        = set("bios", "ovmf", "efi_disk", object{"type": "4m", "pre_enrolled_keys": true})
	enrolled          = set("efi_disk.ms_cert", "2023k")
)

func hasCertificates(u *user) {
	if !u.lab.Has2023Certificates(20000) {
		u.t.Error("the EFI disk lacks the 2023 certificates")
	}
}

func hasNoLUN(u *user) {
	refreshOnly(u)
	if devices := u.managed.State.At(u.t, "devices"); devices["scsi1"] != nil || devices["unused0"] != nil {
		u.t.Errorf("the VM still has the LUN: %v", devices)
	}
}

// appliesDuringBackup plans and applies while a backup of the guest takes two more minutes.
func appliesDuringBackup(vmid int) action {
	return func(u *user) {
		backup := labtest.Backup{VMID: vmid, Phase: pvelab.BackupCopying}.Hold(u.t, u.lab.Lab)
		defer time.AfterFunc(2*time.Minute, backup.Release).Stop()
		updates(u)
		backup.Finish(u.t)
		isSettled(u)
	}
}

func TestChangesDuringABackup(t *testing.T) {
	t.Parallel()
	moves := do(apply, set("node", "pve2"), appliesDuringBackup(9100), has("node", "pve2"))
	t.Run("template", func(t *testing.T) { story(t, template, moves) })
	t.Run("container template", func(t *testing.T) { story(t, container, containerTemplate, moves) })
	for _, power := range []string{"running", "stopped"} {
		created, applies := applied("power", power, "reboot", "auto"), appliesDuringBackup(20000)
		t.Run("LUN/"+power, func(t *testing.T) {
			story(t, vm, san, created, set("disks.scsi1.lun", lun), applies, has("devices.scsi1", lun), omit("disks"), applies, hasNoLUN)
		})
		t.Run("ms_cert/"+power, func(t *testing.T) { story(t, vm, secureBoot, created, enrolled, applies, hasCertificates) })
	}
}

// whileLocked runs actions of which at least one has to meet the lock.
func whileLocked(op pvelab.StorageOp, times int, actions ...action) action {
	return func(u *user) {
		defer labtest.InjectStorageLock(u.t, u.lab.Lab, pvelab.StorageLockFault{Op: op, Times: times})()
		do(actions...)(u)
	}
}

func TestChangesWhileTheStorageIsLocked(t *testing.T) {
	t.Parallel()
	const volid = "local-lvm:base-9100-disk-0"
	for _, each := range []struct {
		subject
		onLVM action
	}{{template, set("disks.scsi0.storage", "local-lvm")}, {container, do(containerTemplate, set("root_volume.storage", "local-lvm"))}} {
		for name, meetsLock := range map[string]action{
			"at the target": whileLocked(pvelab.StorageAlloc, -1, isTold("apply again when that task has ended")),
			"at the source": do(whileLocked(pvelab.StorageFree, -1, isTold(volid+" remain on pve1. Delete them")), freed(volid)),
		} {
			t.Run(each.resource+"/"+name, func(t *testing.T) {
				story(t, each.subject, each.onLVM, apply, set("node", "pve2"), meetsLock, ends, has("node", "pve2"), destroy)
			})
		}
	}
	// Neither a LUN nor an enrollment needs the lock. The new disk shows that it is held.
	givesUp := do(set("timeouts.update", "1m"), isTold("Cannot update VM"))
	addsDisk := do(set("disks.scsi2.size_gib", 1), givesUp)
	t.Run("LUN", func(t *testing.T) {
		attached := set("disks.scsi1.lun", lun)
		story(t, vm, san, apply, whileLocked("", -1, attached, ends, omit("disks"), ends, hasNoLUN, attached, addsDisk), ends, has("devices.scsi1", lun))
	})
	t.Run("ms_cert", func(t *testing.T) {
		story(t, vm, stopped, secureBoot, apply, whileLocked("", -1, enrolled, ends, hasCertificates, addsDisk), ends)
	})
	t.Run("ms_cert of a new disk", func(t *testing.T) {
		story(t, vm, stopped, apply, secureBoot, enrolled, whileLocked(pvelab.StorageAlloc, 1, ends), hasCertificates)
		story(t, vm, stopped, apply, secureBoot, enrolled, whileLocked(pvelab.StorageAlloc, -1, givesUp), ends, hasCertificates)
	})
}
