package vm_test

import (
	"strconv"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestRemovedBootOrderKeepsTheVMBootable(t *testing.T) {
	t.Parallel()
	const disk, drive, nic = "local-lvm:1", "none,media=cdrom", "virtio,bridge=vmbr0"
	empty := block{"ide0": block{"volume_id": "none"}}
	installer := block{"ide0": block{"volume_id": "local:iso/debian-13.1.0-amd64-netinst.iso"}}
	stick := block{"usb0": block{"host": "spice"}}
	for name, test := range map[string]struct {
		template byhand.Params
		// The devices in removed leave the configuration together with the order.
		kept, removed block
		order         []any
		want          string
	}{
		"an unchanged drive is not appended": {
			template: byhand.Params{"scsi0": disk, "ide0": drive, "boot": "order=scsi0"},
			kept:     block{"cdrom": empty}, order: []any{"ide0"}, want: "order=scsi0",
		},
		"a drive with another image is appended": {
			template: byhand.Params{"scsi0": disk, "ide0": drive, "boot": "order=scsi0"},
			kept:     block{"cdrom": installer}, order: []any{"ide0"}, want: "order=scsi0;ide0",
		},
		"a listed drive is not repeated": {
			template: byhand.Params{"scsi0": disk, "ide0": drive, "boot": "order=ide0;scsi0"},
			kept:     block{"cdrom": installer}, order: []any{"scsi0"}, want: "order=ide0;scsi0",
		},
		"a USB boot device stays first": {
			template: byhand.Params{"net0": nic, "boot": "order=net0"},
			kept:     block{"usb": stick}, order: []any{"usb0"}, want: "order=usb0;net0",
		},
		"a removed USB boot device goes": {
			template: byhand.Params{"net0": nic, "boot": "order=net0"},
			removed:  block{"usb": stick}, order: []any{"usb0"}, want: "order=net0",
		},
		"a disk goes first if the template has no order": {
			template: byhand.Params{},
			kept:     block{"disks": blankDisk, "cdrom": empty}, order: []any{"ide0"}, want: "order=scsi0;ide0",
		},
		"no order without a disk": {
			template: byhand.Params{},
			kept:     block{"cdrom": empty}, order: []any{"ide0"}, want: "",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDevice(t, "9.2")
			d.template(t, 9002, test.template)
			base := config(merged(block{"template": 9002}, test.kept))
			mustRun(t, d.Resource, merged(base, test.removed).With(t, "boot_order", test.order))
			d.run(t, protocol.Step{Config: base})
			d.has(t, map[string]string{"boot": test.want})
		})
	}
}

func TestRemovedBootSettingsWaitForUnknownDevices(t *testing.T) {
	t.Parallel()
	base := config(block{"boot_order": []any{"net0"}, "vga": block{"type": "std"}})
	const order, display = `reverted["boot_order"]`, `reverted["vga.type"]`
	newCheckedVM(t, base).checkEdits(t, base, []checkedEdit{
		{name: "the order with unknown drives", edit: block{"boot_order": nil, "cdrom": protocol.Unknown}, plans: block{order: protocol.Unknown}},
		{name: "the display", edit: block{"vga": nil}, plans: block{display: "serial0"}},
		{name: "the display with unknown ports", edit: block{"vga": nil, "serial": protocol.Unknown}, plans: block{display: protocol.Unknown}},
	})
}

func TestAdoptedVMKeepsTheBootHardwareThatItNeeds(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		kept             block
		bios, controller string
	}{
		"an EFI disk": {kept: block{"efi_disk": block{}}, bios: "ovmf"},
		"a SCSI disk": {kept: block{"disks": block{"scsi1": block{"size_gib": 1}}}, controller: "pvscsi"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := adoptCheckedVM(t, byhand.Params{"virtio0": "local-lvm:1", "bios": "ovmf", "scsihw": "pvscsi"})
			base := config(merged(block{"template": nil, "storage": "local-lvm"}, test.kept))
			mustRun(t, d.Resource, merged(base, block{"bios": "ovmf", "efi_disk": block{}, "scsi_controller": "pvscsi"}))
			d.run(t, protocol.Step{Config: base})
			d.has(t, map[string]string{"bios": test.bios, "scsihw": test.controller})
		})
	}
}

func TestFirmwareWarningOfAReinstallNamesWhatTheVMLacks(t *testing.T) {
	t.Parallel()
	const firmware, withEFIDisk = `Set bios = "ovmf", unless`, `Set bios = "ovmf" and efi_disk = {}, unless`
	base := config(block{"node": "pve1", "storage": "local-lvm", "bios": "seabios", "reinstall": block{}})
	d := newCheckedVM(t, base)
	d.template(t, 9002, byhand.Params{"scsi0": "local-lvm:3", "bios": "ovmf", "efidisk0": "local-lvm:1"})
	d.template(t, 9003, byhand.Params{"scsi0": "local-lvm:3", "bios": "ovmf"})
	d.checkEdits(t, base, []checkedEdit{
		{name: "only the template has an EFI disk", edit: block{"template": 9002}, warns: withEFIDisk},
		{name: "both have one", edit: block{"template": 9002, "efi_disk": block{}}, warns: firmware},
		{name: "neither has one", edit: block{"template": 9003}, warns: firmware},
		{name: "the same firmware", edit: block{"template": 9003, "bios": "ovmf"}, omits: "has another firmware"},
	})
	protocol.Must(t, d.lab.Hand.Destroy(t.Context(), 9000))
	d.checkEdits(t, base, []checkedEdit{{name: "the former template is gone", edit: block{"template": 9003}, warns: firmware}})
}

func TestConfiguredBootOrderNamesTheSystemDisk(t *testing.T) {
	t.Parallel()
	const warning = "does not boot from its imported disk"
	base := fresh(block{"disks": imageBeside("virtio0", "scsi1"), "reinstall": block{"trigger": "1"}})
	d := newCheckedVM(t, base)
	d.byHand(t, byhand.Params{"boot": "order=scsi1"})
	base = base.With(t, "reinstall.trigger", "2")
	d.checkEdits(t, base, []checkedEdit{
		{name: "an order from Proxmox VE", warns: warning},
		{name: "a configured order", edit: block{"boot_order": []any{"scsi1"}, "reinstall.keep": []any{"scsi1"}}, rejects: "scsi1"},
	})
	d.byHand(t, byhand.Params{"ide0": "none,media=cdrom"}, byhand.Params{"boot": "order=ide0"})
	d.checkEdits(t, base, []checkedEdit{{name: "an order without a disk", omits: warning}})
}

func TestRollbackWarnsOnlyOfChangedBootHardware(t *testing.T) {
	t.Parallel()
	const warning = "A rollback cannot restore"
	base := awaitedVM("1", nil).With(t, "reinstall.rollback", true)
	d := newCheckedVM(t, base)
	edited := base.With(t, "reinstall.trigger", "2").With(t, "scsi_controller", "pvscsi")
	d.checkEdits(t, edited, []checkedEdit{
		{name: "another controller", warns: `may not boot without scsi_controller = "virtio-scsi-single".`},
		{name: "the same controller", edit: block{"scsi_controller": nil}, omits: warning},
		{name: "no rollback", edit: block{"reinstall.rollback": false}, omits: warning},
		{name: "no reinstall", edit: block{"reinstall.trigger": "1"}, omits: warning},
	})
}

func TestX86ReinstallMayCopyIntoAnIDESlot(t *testing.T) {
	t.Parallel()
	base := config(block{"reinstall": block{"trigger": "1"}})
	for i := range 6 {
		base = base.With(t, "cdrom.sata"+strconv.Itoa(i)+".volume_id", "none")
	}
	newCheckedVM(t, base).checkEdits(t, base, []checkedEdit{
		{name: "no free SATA slot", edit: block{"reinstall.trigger": "2"}, warns: "is reinstalled", omits: "An ARM VM"},
	})
}

func TestDriveCannotTakeTheBootDisksSlot(t *testing.T) {
	t.Parallel()
	d := newCheckedVM(t, fresh(block{"disks": blankDisk}))
	d.wantPlanError(t, fresh(block{"cdrom": block{"scsi0": block{"volume_id": "none"}}}), "scsi0 cannot be removed: it is the boot disk")
}

func TestRemovedFirmwareFollowsTheArchitecture(t *testing.T) {
	t.Parallel()
	const firmware = `reverted["bios"]`
	d, base := newDevice(t, "9.2"), fresh(block{"disks": blankDisk})
	d.lab.LoginAsRoot(t)
	mustRun(t, d.Resource, base.With(t, "bios", "ovmf"))
	d.checkEdits(t, base, []checkedEdit{{name: "with its EFI disk", plans: block{firmware: "ovmf"}}})
	d.byHand(t, byhand.Params{"delete": "efidisk0"})
	d.Refresh(t)
	d.checkEdits(t, base, []checkedEdit{
		{name: "x86", plans: block{firmware: "seabios"}},
		{name: "unknown", edit: block{"architecture": protocol.Unknown}, plans: block{firmware: protocol.Unknown}},
	})
}

// TestAbandonedReinstallKeepsTheTemplatesBootHardware gives up a reinstall after an operator has attached the old
// boot disk again, so the VM has the system of the previous reinstall.
func TestAbandonedReinstallKeepsTheTemplatesBootHardware(t *testing.T) {
	t.Parallel()
	first := awaitedVM("1", block{"scsi_controller": "pvscsi", "disks": block{"scsi1": block{"size_gib": 1}}})
	d := newCheckedVM(t, first)
	protocol.Must(t, d.lab.Hand.Configure(t.Context(), 9000, byhand.Params{"scsihw": "virtio-scsi-pci"}))
	second := first.With(t, "reinstall.trigger", "2")
	mustRun(t, d.Resource, second)
	system := volumeIn(d.real(t)["scsi0"])
	stored := *d.Resource
	d.applyUnready(t, first.With(t, "reinstall.trigger", "3"))
	*d.Resource = stored // A killed apply saves no state.
	protocol.Must(t, d.lab.Hand.Power(t.Context(), 20000, "stop"))
	d.byHand(t, byhand.Params{"scsi0": system})
	d.checkEdits(t, second, []checkedEdit{
		{name: "the controller is removed", edit: block{"scsi_controller": nil}, plans: block{`reverted["scsi_controller"]`: "virtio-scsi-pci"}},
	})
}
