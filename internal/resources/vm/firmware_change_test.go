package vm_test

import "testing"

func TestAnotherFirmwareForAnInstalledVMWarns(t *testing.T) {
	t.Parallel()
	const mayNotBoot = "may not boot with another firmware"
	base, uefi := config(nil), block{"bios": "ovmf", "efi_disk": block{}}
	newDevice(t, "9.2").checkEdits(t, base, []checkedEdit{{name: "a new VM", edit: uefi, omits: mayNotBoot}})
	newCheckedVM(t, base).checkEdits(t, base, []checkedEdit{
		{name: "UEFI", edit: uefi, warns: `Keep bios = "seabios"`},
		{name: "the default is spelled out", edit: block{"bios": "seabios"}, omits: mayNotBoot},
		{name: "a replacement", edit: block{"bios": "ovmf", "vmid": 20001, "replace": "auto"}, omits: mayNotBoot},
	})
	diskless := config(block{"template": nil, "node": "pve1"})
	newCheckedVM(t, diskless).checkEdits(t, diskless, []checkedEdit{{name: "no disk", edit: block{"bios": "ovmf"}, omits: mayNotBoot}})

	running := config(block{"power": "running"})
	d := newCheckedVM(t, running)
	mustRun(t, d.Resource, running.With(t, "bios", "ovmf")).Planning.WantContains(t, mayNotBoot)
	d.checkEdits(t, running, []checkedEdit{{name: "a pending change is undone", edit: block{"bios": "seabios"}, omits: mayNotBoot}})
}
