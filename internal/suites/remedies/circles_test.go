package remedies

import "testing"

// The tests of this file follow advice that leads to another error, whose advice must not lead back.

func TestAKeptCopyDoesNotBlockAReplacement(t *testing.T) {
	t.Parallel()
	copied := do(stopped, apply, beside(volume, adoptedVolume), applied("disks.scsi1.volume", heldID), post("move_disk", params{"disk": "scsi1", "storage": "local-zfs"}))
	story(t, vm, copied, isTold("remove the volume attribute from scsi1, set its size_gib = 2"), set("disks.scsi1", object{"size_gib": 2}), ends,
		has("devices.scsi1", "local-zfs:"), replace, ends, has("devices.scsi1", "size=2G"))
}

func TestAMissingVolumeOfAGuestThatCannotBeReplacedYet(t *testing.T) {
	t.Parallel()
	const advice = "apply that change without the new volumes first"
	disk := object{"size_gib": 1, "storage": "local-lvm"}
	missing, adds := do(applied("disks.scsi1", disk), freed("local-lvm:vm-20000-disk-0")), set("disks.scsi2", disk)
	copied := do(beside(volume, adoptedVolume), applied("disks.scsi3.volume", heldID), post("move_disk", params{"disk": "scsi3", "storage": "local-zfs"}))
	for _, obstacle := range []struct{ arises, goes action }{
		{applied("protection", true), set("protection", false)},
		{copied, set("disks.scsi3", object{"size_gib": 2})},
	} {
		story(t, vm, stopped, missing, obstacle.arises, adds, obstacle.goes, replace, isTold("apply that first"), isTold(advice),
			omit("disks.scsi2"), apply, adds, replace, ends)
	}
}
