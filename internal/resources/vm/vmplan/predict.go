package vmplan

import (
	"cmp"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle/vmreinstall"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// Copy returns how a new VM is cloned or restored.
func (v *vmFacts) Copy(c *guestplan.Change) *predict.Copy {
	if !inherits(c.Plan) {
		return nil
	}
	restores := guests.IsRestored(c.Plan)
	return &predict.Copy{
		VMID: c.Plan.VMID(), Storage: targetStorage(c), HasUnknownStorage: settings.IsUnknown(c.Plan.Values["storage"]), Restores: restores,
		Linked: predict.Known(vmmodel.IsLinked(c.Plan) && !restores).Unless(c.HasUnknown("linked_clone")),
	}
}

// NewDevice returns the initial value of a slot, as the apply does.
func (v *vmFacts) NewDevice(c *guestplan.Change, g *settings.Group, slot string) predict.Value {
	switch {
	case g.Name == vmsettings.NetworkGroup.Name:
		text := vmsettings.DefaultModel
		if c.Defaults.Bridge != "" {
			text += ",bridge=" + c.Defaults.Bridge
		}
		return predict.Value{Text: text}.Without("macaddr")
	case g.Name == vmsettings.SerialGroup.Name:
		return predict.Value{Text: vmsettings.SerialSocket}
	case g.Name == vmsettings.CDROMGroup.Name:
		return predict.Value{Text: vmsettings.EmptyDrive}.Without("size")
	case g.Volume == nil:
		return predict.Value{}
	}
	given := settings.Fields(g.Devices(c.Config.Values[g.Name])[slot])
	for _, name := range []string{"attach", vmsettings.HeldName, vmsettings.LUNName, "host_device"} {
		if existing := given[name]; !settings.IsNull(existing) {
			return predict.ExistingVolume(settings.TextOf(existing))
		}
	}
	return predict.NewVolume(storageOfNew(c, slot))
}

// AddSteps adds the drives of cloud-init and of the seed, and the disks of a reinstall.
func (v *vmFacts) AddSteps(c *guestplan.Change, start predict.Guest, steps *predict.Steps) {
	writeSettings := steps.Write
	steps.Write = func(values *predict.Values) {
		before := values.Texts()
		if isBuilt(c) {
			for key, value := range v.newValues(c) {
				values.Set(key, value)
			}
			values.Set(vmsettings.SMBIOSKey, predict.Value{}.Without("uuid"))
			values.Set("boot", predict.Unknown)
			values.Set("vmgenid", predict.Unknown)
		}
		v.writeRestored(c, values)
		v.writeExtraDisks(c, values)
		writeSettings(values)
		if isBuilt(c) {
			v.writeFirmwareVolumesOfNew(c, values)
		}
		isARM := v.isARM(c, *values)
		writeCloudInitDrive(c, values, isARM)
		if !c.Kind.OnlyTemplates {
			writeSeed(c, values, before, isARM)
			v.removeDisplacedDrive(c, values, before)
		}
		if mayWithdrawBootOrder(c, start) {
			values.Set("boot", predict.Unknown)
		}
	}
	own, isKnown := start.Current.Get(vmsettings.ArchitectureKey).Plain()
	if !isKnown {
		own = v.architecture
	}
	steps.IsARM = vmsettings.IsARM(own, c.IsOnARMNode())
	steps.KeepsBootOrder = !settings.IsNull(c.Config.Values["boot_order"]) || c.Applied.Has(settings.At("boot_order"))
	switch {
	case steps.RebootsFor == nil:
	case v.undoesCloudInitChanges(c, start):
		steps.RebootsFor, steps.AwaitsBoot = nil, predict.No
	case v.changesBootData(c):
		steps.AwaitsBoot = max(steps.AwaitsBoot, predict.Yes.Unless(!c.Config.IsFullyKnown()))
	}
	if c.Decided.Rebuild.Runs() {
		addNewDisks(c, steps)
		steps.Destroys = append(steps.Destroys, v.extra.earlier...)
	}
}

// mayWithdrawBootOrder reports whether the update removes a seed whose drive a failed update may have left in the
// pending boot order.
func mayWithdrawBootOrder(c *guestplan.Change, start predict.Guest) bool {
	removesSeed := c.State.Seed() != nil && settings.IsNull(c.Plan.Values["seed"])
	return removesSeed && start.Pending["boot"] != predict.No && settings.IsNull(c.Config.Values["boot_order"])
}

// addNewDisks marks the volumes that a reinstall replaces or copies. An old disk returns on the storage that it is on.
func addNewDisks(c *guestplan.Change, steps *predict.Steps) {
	effects := c.Plan.Values[vmmodel.ReinstallationName]
	for slot := range c.State.Devices() {
		volume := steps.Volumes[slot]
		switch {
		case c.ReplacesDisk(slot) && !guestconfig.DiskSlots.Has(slot): // A restore, or its undoing, replaces the EFI disk and the TPM state.
			volume.Replaced = predict.Yes
		case slot == vmreinstall.EFISlot:
			volume.Replaced = c.Swap.CopiesEFIDisk
		case effects.IsUnknown() && guestconfig.DiskSlots.Has(slot):
			volume.Replaced = predict.Maybe
		case vmmodel.IsReplaced(settings.Entries(effects)[slot]):
			volume.Replaced = predict.Yes.Unless(c.Swap.Least == 0) // An earlier run may have swapped it in.
		}
		if old := c.NewDisks[slot]; c.Swap.Restores == predict.Yes && old != "" {
			volume.Storage = cmp.Or(volume.Storage, c.Decided.StorageMap.Of(codec.Disk{Volume: old}.Storage()))
		} else if c.Swap.Restores == predict.Maybe && volume.Replaced != predict.No && volume.Storage == "" {
			volume.HasUnknownStorage = true
		}
		steps.Volumes[slot] = volume
	}
}

// writeCloudInitDrive adds or moves the drive through which PVE passes cloud_init.
func writeCloudInitDrive(c *guestplan.Change, values *predict.Values, isARM predict.Fact) {
	given := c.Config.Values[vmsettings.CloudInitGroup.Name]
	if settings.IsNull(given) {
		return
	}
	texts := values.Texts()
	actual, wanted := vmmodel.DriveLocationOf(&guestconfig.Config{Current: texts}), vmmodel.DriveLocationIn(c.Config)
	hasUnknownSlot := given.IsUnknown() || settings.IsUnknown(settings.Field(given, vmsettings.DriveSlotName))
	hasOpenDefault := wanted.Slot == "" && isARM == predict.Maybe
	getsUnknownSlot := actual.Slot == "" && (hasOpenDefault || !values.KnowsSlots(guestconfig.DiskSlots))
	if hasUnknownSlot || getsUnknownSlot {
		if actual.Slot != "" {
			values.Set(actual.Slot, predict.Unknown)
		}
		values.Open(guestconfig.DiskSlots)
		return
	}
	hasUnknownStorage := hasUnknownDriveLocation(c.Config)
	if actual.Slot != "" && !wanted.DiffersFrom(actual) && !hasUnknownStorage {
		return
	}
	if actual.Slot != "" {
		values.Set(actual.Slot, predict.Value{})
		delete(texts, actual.Slot)
	}
	slot, err := vmmodel.SlotForDrive(c.Config, actual.Slot, texts, isARM == predict.Yes)
	if err != nil {
		return // The apply fails.
	}
	storage := cmp.Or(wanted.Storage, actual.Storage, storageOfNew(c, slot))
	if hasUnknownStorage {
		storage = ""
	}
	values.Set(slot, predict.NewCloudInitDrive(storage))
}

// writeSeed inserts the seed, and ejects those that are no longer wanted. before has the values from before
// the settings were written.
func writeSeed(c *guestplan.Change, values *predict.Values, before map[string]string, isARM predict.Fact) {
	uid, hasImage, empty := c.Plan.UID(), vmmodel.HasSeedImage(c.Plan), predict.Value{Text: vmsettings.EmptyDrive}
	var obsolete []string
	if !c.State.Provisioned() {
		for slot, name := range vmmodel.InheritedSeeds(before, uid, c.Config) {
			if vmmodel.HasOwnCloudInitData(c.Plan, c.Config) && !name.OtherLabel {
				obsolete = append(obsolete, slot)
				values.Set(slot, empty)
			} else { // It is ejected if its image is gone.
				values.Set(slot, values.Get(slot).Without("file", "size"))
			}
		}
	} else if !c.Differs("seed") {
		return
	}
	for _, slot := range vmmodel.SeedDrives(values.Texts(), uid, c.Config) {
		values.Set(slot, empty)
	}
	if !hasImage {
		return
	}

	seed := c.Plan.Seed()
	slot := settings.TextOf(seed["slot"])
	isChosen := seed != nil && settings.IsNull(c.Config.Seed()["slot"]) && values.KnowsSlots(guestconfig.DiskSlots)
	if slot == "" && isChosen {
		slot = vmmodel.SlotForSeed(before, uid, obsolete, c.Config, isARM == predict.Yes)
		if isARM == predict.Maybe && slot != vmmodel.SlotForSeed(before, uid, obsolete, c.Config, true) {
			slot = ""
		}
	}
	if slot == "" {
		for _, drive := range values.Keys(guestconfig.DiskSlots) {
			if values.Get(drive).IsCDROM() && c.Config.CDROMs()[drive] == nil {
				values.Set(drive, values.Get(drive).Without("file", "size"))
			}
		}
		values.Open(guestconfig.DiskSlots)
		return
	}
	if volid := settings.TextOf(seed["volume_id"]); volid != "" && vmmodel.MediumIn(before[slot]) == volid {
		values.Set(slot, predict.Value{Text: before[slot]})
		return
	}
	image := cmp.Or(settings.TextOf(seed["volume_id"]), cmp.Or(settings.TextOf(seed["storage"]), predict.Unnamed)+":iso/"+predict.Unnamed)
	values.Set(slot, predict.Value{Text: image + ",media=cdrom"}.Without("size"))
}
