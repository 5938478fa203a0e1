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
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// WriteBaseline adds what a VM without a template gets at its creation, and the boot order. It keeps the VM able to boot, and
// its display on a port that exists.
func (v *vmFacts) WriteBaseline(c *guestplan.Change, origin *guestplan.Origin, values *predict.Values, write func()) {
	if origin.IsNone {
		v.writeNewValues(c, values)
	}
	keepBootHardware(c, origin, values)
	source := values.Texts()
	write()
	if origin.IsNone {
		v.writeFirmwareVolumes(c, values, "")
	}
	if order := settings.At("boot_order"); c.Applied.Has(order) && settings.IsNull(c.Config.At(order)) {
		values.Set(guests.BootKey, v.baselineBootOrder(c, origin, source, values))
	}
	values.Set(vmsettings.DisplayKey, baselineDisplay(c, values.Get(vmsettings.DisplayKey)))
}

// writeNewValues fills the keys that have no recorded value. An x86 system that was installed with SeaBIOS keeps it,
// and Windows keeps the version of q35 that PVE has pinned, because it treats another one as new hardware.
func (v *vmFacts) writeNewValues(c *guestplan.Change, values *predict.Values) {
	keepsSeaBIOS := c.State.Text(vmmodel.FirmwareKey) == "seabios" && v.isConfiguredAsARM(c) == predict.No
	for key, value := range v.newValues(c) {
		if key == vmmodel.MachineKey && value.IsKnown() {
			if present, _ := vmsettings.MachineType.Get(c.LastKnown(key).Text); strings.HasPrefix(present, "pc-q35-") {
				value.Text = present
			}
		}
		isKept := key == vmmodel.FirmwareKey && keepsSeaBIOS
		if values.Get(key).Text == "" && !isKept {
			values.Set(key, value)
		}
	}
}

// keepBootHardware leaves a VM its firmware and its SCSI controller if no source tells that its system boots with
// others: those of a rebuilt template, or Proxmox VE's defaults. An edit that also removes the EFI disk gives up UEFI on purpose.
func keepBootHardware(c *guestplan.Change, origin *guestplan.Origin, values *predict.Values) {
	const bios = vmmodel.FirmwareKey
	isUnproven, hasEFIDisk := origin.Problem != "" || origin.IsRebuilt, hasDeviceAfter(c, vmsettings.EFIGroup.Device) && !c.Kind.OnlyTemplates
	losesEFIDisk := c.Device(vmsettings.EFIGroup.Device) != "" && !hasEFIDisk
	mayNeedFirmware := isUnproven && !losesEFIDisk
	wouldLoseUEFI := origin.IsNone && hasEFIDisk && values.Get(bios).Text == ""
	if mayNeedFirmware || wouldLoseUEFI {
		values.Set(bios, predict.Value{Text: c.State.Text(bios)})
	}
	if isUnproven && slices.ContainsFunc(disksAfter(c, nil), func(slot string) bool { return strings.HasPrefix(slot, "scsi") }) {
		values.Set(vmmodel.ControllerKey, predict.Value{Text: c.State.Text("scsi_controller")})
	}
}

// baselineDisplay returns the inherited display, or the default one in place of a serial port that the VM lacks.
func baselineDisplay(c *guestplan.Change, inherited predict.Value) predict.Value {
	port, _ := vmsettings.DisplayType.Get(inherited.Text)
	switch {
	case !vmsettings.SerialGroup.Has(port):
		return inherited
	case guests.HasUnknownEntry(c.Config.Values[vmsettings.SerialGroup.Name]):
		return predict.Unknown
	case !hasDeviceAfter(c, port):
		inherited.Text, _ = vmsettings.DisplayType.Drop(inherited.Text) // It was just parsed.
	}
	return inherited
}

// baselineBootOrder returns the boot order of a new VM, without the devices that the existing one lacks.
func (v *vmFacts) baselineBootOrder(c *guestplan.Change, origin *guestplan.Origin, source map[string]string, values *predict.Values) predict.Value {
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
	disks, present := disksAfter(c, source), c.State.List("boot_order")
	for _, slot := range slices.Concat(present, order) { // A passed-through device in a boot order is a disk too.
		if (vmsettings.PCIGroup.Has(slot) || vmsettings.USBGroup.Has(slot)) && hasDeviceAfter(c, slot) {
			disks = append(disks, slot)
		}
	}
	systems := disks
	if origin.IsNone && len(order) == 0 {
		for _, slot := range c.Decided.Baseline.Staying {
			values.Set(slot, predict.Value{Text: c.Device(slot)})
		}
		writeCloudInitDrive(c, values, v.isARM(c, *values))
		order, _ = vmmodel.FirstBootOrder(values.Texts(), c.Plan)
		systems = slices.Collect(maps.Keys(vmmodel.ConfiguredImages(c.Plan))) // The first disk may be empty.
	}
	order = withBootDisk(slices.DeleteFunc(order, func(slot string) bool { return !hasDeviceAfter(c, slot) }), present, disks, systems)
	if len(order) == 0 {
		return predict.Value{}
	}
	return predict.Value{Text: "order=" + strings.Join(order, ";")}
}

// withBootDisk adds the disk that a VM boots from with its present order, unless the next one has a disk with a system.
// Proxmox VE has no default: a VM never reads a disk that its order does not name. The disk goes before the drives and
// network devices, which may start an installer.
func withBootDisk(next, present, disks, systems []string) []string {
	isDisk := func(slot string) bool { return slices.Contains(disks, slot) }
	boot := slices.IndexFunc(present, isDisk)
	switch {
	case slices.ContainsFunc(next, func(slot string) bool { return slices.Contains(systems, slot) }):
		return next
	case boot >= 0 && !slices.Contains(next, present[boot]):
		others := 0
		for others < len(next) && isDisk(next[others]) {
			others++
		}
		return slices.Insert(next, others, present[boot])
	case len(next) == 0 && len(disks) > 0:
		return slices.Concat(disks[:1], present)
	}
	return next
}

// disksAfter returns the slots that have a disk after the update, the one that Proxmox VE prefers for booting first.
// The state of a template has only its configured disks, so those of its source count too.
func disksAfter(c *guestplan.Change, source map[string]string) []string {
	devices := guests.DevicesIn(c.State)
	if c.Kind.OnlyTemplates {
		devices = source
	}
	disks := (&guestconfig.Config{Current: devices}).Disks()
	maps.DeleteFunc(disks, func(slot string, disk codec.Disk) bool {
		return disk.IsCloudInit() || c.Config.CDROMs()[slot] != nil || !hasDeviceAfter(c, slot)
	})
	for slot := range c.Config.Disks() {
		disks[slot] = codec.Disk{}
	}
	if len(disks) == 0 {
		return nil
	}
	first := vmmodel.FirstToBoot(disks)
	delete(disks, first)
	return slices.AppendSeq([]string{first}, maps.Keys(disks))
}

// hasDeviceAfter reports whether a slot has a device after the update.
func hasDeviceAfter(c *guestplan.Change, slot string) bool {
	isRemoved := slices.ContainsFunc(c.Removals(), func(r guestplan.Removal) bool { return r.Slot == slot })
	exists := c.Device(slot) != "" || c.Kind.OnlyTemplates // A template's state lists no devices.
	stays := exists && !isRemoved
	return c.Kind.ConfiguresSlot(c.Config, slot) || stays
}

// inheritedBootOrder returns the devices that a source boots from. It translates the legacy form, letters such as
// "cdn", because PVE has deleted the key bootdisk that belongs to it.
func inheritedBootOrder(source map[string]string) (order []string) {
	if listed, isListed := (settings.Prop{Name: "order"}).Get(source[guests.BootKey]); isListed {
		return codec.SplitList(listed)
	}
	if source[settings.LegacyBootKey] == "" {
		return nil
	}
	vm := &guestconfig.Config{Current: source}
	devices := map[rune][]string{'c': {source[settings.LegacyBootKey]}, 'd': slices.Sorted(maps.Keys(vm.CDROMs())), 'n': slices.Sorted(maps.Keys(vm.NICs()))}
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
		belongsToHolder := vmmodel.IsHeld(fields) && c.OwnVolume(slot) == ""
		needsEntry := belongsToHolder || isLUN(fields) || c.Config.CDROMs()[slot] != nil
		if c.Stays(slot) && needsEntry {
			f.AddAttributeError(settings.At("disks"), slot+" cannot be removed: it is the boot disk",
				"Keep its entry. To boot from another disk, change boot_order first, in an apply that keeps the entry, and reboot the VM if it is running.")
		}
	}
}
