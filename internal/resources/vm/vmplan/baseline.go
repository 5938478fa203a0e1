package vmplan

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
)

// WriteBaseline adds the controller of a VM without a template, and the boot order.
func (*vmFacts) WriteBaseline(c *guestplan.Change, values *predict.Values, write func()) {
	if c.Reverts().Origin.IsNone {
		values.Set(vmmodel.ControllerKey, predict.Value{Text: vmmodel.NewController})
	}
	source := values.Texts()
	write()
	if order := settings.At("boot_order"); c.Applied.Has(order) && settings.IsNull(c.Config.At(order)) {
		values.Set(guests.BootKey, baselineBootOrder(c, source, values))
	}
}

// baselineBootOrder returns the boot order of a new VM, without the devices that the existing one lacks.
func baselineBootOrder(c *guestplan.Change, source map[string]string, values *predict.Values) predict.Value {
	isUnknown := func(name string) bool { return !settings.IsFullyKnown(c.Config.Values[name]) }
	if slices.ContainsFunc([]string{"disks", "cdrom", "network", "usb", "pci", "cloud_init"}, isUnknown) {
		return predict.Unknown
	}
	order := inheritedBootOrder(source)
	for slot, drive := range c.Elements("cdrom") { // PVE appends each drive that is written.
		isWritten := vmmodel.MediumIn(source[slot]) != settings.TextOf(drive["volume_id"])
		if isWritten && len(order) > 0 && !slices.Contains(order, slot) {
			order = append(order, slot)
		}
	}
	if c.Reverts().Origin.IsNone {
		for _, slot := range c.Decided.Baseline.Staying {
			values.Set(slot, predict.Value{Text: c.Device(slot)})
		}
		writeCloudInitDrive(c, values)
		order, _ = vmmodel.FirstBootOrder(values.Texts(), c.Plan)
	}
	order = slices.DeleteFunc(order, func(slot string) bool { return !hasDeviceAfter(c, slot) })
	if len(order) == 0 {
		return predict.Value{}
	}
	return predict.Value{Text: "order=" + strings.Join(order, ";")}
}

// hasDeviceAfter reports whether a slot has a device after the update.
func hasDeviceAfter(c *guestplan.Change, slot string) bool {
	isRemoved := slices.ContainsFunc(c.Removals(), func(r guestplan.Removal) bool { return r.Slot == slot })
	exists := c.Device(slot) != "" || c.Kind.OnlyTemplates // A template's state lists no devices.
	return c.Kind.ConfiguresSlot(c.Config, slot) || exists && !isRemoved
}

// inheritedBootOrder returns the devices that a source boots from. It translates the legacy form, letters such as
// "cdn", because PVE has deleted the key bootdisk that belongs to it.
func inheritedBootOrder(source map[string]string) (order []string) {
	if listed, isListed := (settings.Prop{Name: "order"}).Get(source[guests.BootKey]); isListed {
		return codec.SplitList(listed)
	}
	if source["bootdisk"] == "" {
		return nil
	}
	vm := &guestconfig.Config{Current: source}
	devices := map[rune][]string{'c': {source["bootdisk"]}, 'd': slices.Sorted(maps.Keys(vm.CDROMs())), 'n': slices.Sorted(maps.Keys(vm.NICs()))}
	for _, letter := range cmp.Or(strings.TrimPrefix(source[guests.BootKey], "legacy="), "cdn") {
		order = append(order, devices[letter]...)
	}
	return order
}

// checkStayingBootDisk rejects deleting the entry of a boot disk that cannot stay without one: its slot is wanted for
// a CD-ROM drive, or only the entry tells other resources that the VM uses its volume.
func checkStayingBootDisk(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	for slot, disk := range c.State.Disks() {
		fields := settings.Fields(disk)
		needsEntry := vmmodel.IsHeld(fields) && c.OwnVolume(slot) == "" || isLUN(fields) || c.Config.CDROMs()[slot] != nil
		if c.Stays(slot) && needsEntry {
			f.AddAttributeError(settings.At("disks"), slot+" cannot be removed: it is the boot disk",
				"Keep its entry. To boot from another disk, change boot_order first, in an apply that keeps the entry, and reboot the VM if it is running.")
		}
	}
}
