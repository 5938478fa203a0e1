package vmmodel

import (
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle/vmreinstall"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// ExtraDisks returns the template's disks that replace none of the VM's: those that a reinstall adds, and the sorted slots
// of those that it leaves out, because something else has them. Neither has the disks that the configuration declines with
// drop_inherited or reinstall.keep. replaced has the part of [DiskSources] that the plan has chosen. template may be nil.
func ExtraDisks(config, plan settings.Document, replaced map[string]string, vm, template *guestconfig.Config) (added vmreinstall.Additions, leftOut []string) {
	if template == nil {
		return nil, nil
	}
	declined := Kind.Dropped(config, template.Current)
	for slot := range vm.Disks() {
		if _, isReplaced := replaced[slot]; isReplaced || slices.Contains(KeptDisks(plan), slot) {
			declined = append(declined, template.SlotOf(templateDisk(vm, template, BootDisk(vm, plan), slot)))
		}
	}
	added, disks := vmreinstall.Additions{}, template.Disks()
	for _, slot := range slices.Sorted(maps.Keys(disks)) {
		switch {
		case disks[slot].Storage() == "", slices.Contains(declined, slot):
		case isTaken(config, plan, vm, slot):
			leftOut = append(leftOut, slot)
		default:
			added[slot] = vmreinstall.AsAddition(disks[slot])
		}
	}
	return added, leftOut
}

// isTaken reports whether a slot has a drive, or is configured to get one that is not the template's disk.
func isTaken(config, plan settings.Document, vm *guestconfig.Config, slot string) bool {
	hasDrive := vm.Get(slot)+vm.Wanted(slot) != "" && !vmreinstall.IsStaged(vm.Wanted(slot))
	return hasDrive || !settings.IsNull(settings.Field(config.Disks()[slot], "import_from")) || isReserved(config, plan, slot)
}

// isReserved reports whether a slot is configured to get an existing volume, or a drive that is no disk.
func isReserved(config, plan settings.Document, slot string) bool {
	given := settings.Fields(config.Disks()[slot])
	hasOtherSource := slices.ContainsFunc([]string{"attach", "host_device", vmsettings.HeldName, vmsettings.LUNName},
		func(name string) bool { return !settings.IsNull(given[name]) })
	if hasOtherSource || config.CDROMs()[slot] != nil {
		return true
	}
	return slot == DriveLocationIn(config).Slot || slot == settings.TextOf(plan.Seed()["slot"])
}

// ListedDisks returns the slots that disks or reinstall.keep list in a configuration, or disks in a state. A disk that a
// reinstall has added to one of them stays if the VM gets its old disks back, and is removed like any configured disk.
func ListedDisks(config settings.Document, applied settings.Applied) []string {
	return slices.Concat(slices.Collect(maps.Keys(config.Disks())), KeptDisks(config), applied.Slots(settings.At(vmsettings.DisksGroup.Name)))
}
