package remedies

import "testing"

func TestAnIOThreadWithoutEffectIsNamedWhenItIsChosen(t *testing.T) {
	t.Parallel()
	const warning = "iothread has no effect"
	threaded := set(`disks["scsi0"].iothread`, true)
	shared, single := set("scsi_controller", "virtio-scsi-pci"), set("scsi_controller", "virtio-scsi-single")
	warns, isSilent := planSays(warning, "scsi0", "virtio-scsi-pci", `scsi_controller = "virtio-scsi-single"`), isNotTold(warning)
	for name, actions := range map[string]action{
		"new VM":               do(threaded, shared, warns, single, isSilent, apply, isSettled),
		"inherited controller": do(threaded, isSilent, apply, shared, warns, omit(`disks["scsi0"].iothread`), isSilent, apply, isSettled),
		"added to a disk":      do(shared, apply, threaded, warns, apply, isSilent, set("on_boot", true), isSilent),
		"operator's choice":    do(apply, configured(params{"scsihw": "virtio-scsi-pci"}), threaded, warns),
		"unknown controller":   do(threaded, shared, unknown("scsi_controller"), isSilent),
		"virtio disk":          do(shared, set(`disks["virtio1"].size_gib`, 1, `disks["virtio1"].iothread`, true), isSilent),
		"turned off":           do(shared, set(`disks["scsi0"].iothread`, false), isSilent),
	} {
		t.Run(name, func(t *testing.T) { story(t, vm, actions) })
	}
	t.Run("template", func(t *testing.T) { story(t, template, threaded, shared, warns, single, isSilent) })
}
