package remedies

import "testing"

func TestAMovedCloudInitDriveStaysInTheBootOrder(t *testing.T) {
	t.Parallel()
	source := do(templateHas(params{"boot": "order=scsi0;ide2;net0"}), set("cloud_init", object{"drive_storage": "local-lvm"}))
	moved, inPlace := set("cloud_init.drive_storage", "local-zfs"), stores("boot", "order=scsi0;ide2;net0")
	for _, start := range []action{stopped, set("reboot", "auto"), do(stopped, set("boot_order", list{"scsi0", "ide2", "net0"}))} {
		story(t, vm, source, start, apply, inPlace, later, moved, ends, inPlace, stores("ide2", "local-zfs:.*"))
	}
	story(t, vm, source, stopped, apply, set("cloud_init.drive_slot", "sata1"), ends, stores("boot", "order=scsi0;sata1;net0"),
		set("cloud_init.drive_slot", "ide2"), ends, inPlace)
	story(t, vm, source, stopped, templateHas(params{"boot": "order=scsi0"}), apply, moved, ends, stores("boot", "order=scsi0"))
}
