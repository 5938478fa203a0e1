package remedies

import "testing"

func TestReplacementNeedsARemovedImageAgain(t *testing.T) {
	t.Parallel()
	const blank = "would have no operating system"
	withImage := set("disks.scsi0.import_from", cloudImage)
	removed := do(omit("template"), set("disks.scsi0", object{"storage": "local-zfs", "size_gib": 20}), withImage, apply, omit("disks.scsi0.import_from"), apply)
	isRefused := func(u *user) { u.plan().Planning.Errors().WantContains(u.t, blank, "import_from") }
	story(t, vm, removed, applied("description", "An update keeps the record."), replace, isRefused, withImage, replace, apply, isSettled)
	story(t, vm, removed, withAnotherVMID, isRefused, set("boot_order", list{"scsi0"}), isRefused, set("network.net0.bridge", "vmbr0", "boot_order", list{"scsi0", "net0"}), apply, isSettled)
	story(t, vm, removed, taint, planSays("no system to boot"))
}
