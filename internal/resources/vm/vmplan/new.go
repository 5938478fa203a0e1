package vmplan

import (
	"context"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guestcheck"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
	"terraform-provider-proxmox/internal/tfbase"
)

// inherits reports whether a VM inherits settings from a template or a backup.
func inherits(d settings.Document) bool { return vmmodel.IsClone(d) || guests.IsRestored(d) }

// planNew plans a VM that is not a clone. Its node must be specified, and unless it is restored
// from a backup, all its settings are known.
func (d *vmDraft) planNew() {
	if vmmodel.IsClone(d.Plan) && !guests.IsRestored(d.Plan) {
		return
	}
	images := vmmodel.ConfiguredImages(d.Config)
	d.PlanAllowedNode(images[vmmodel.FirstToBoot(images)], settings.IsFullyKnown(d.Config.Values["disks"]))
	if guests.IsRestored(d.Plan) {
		return
	}
	d.Actual = vmmodel.Kind.AllSettings(map[string]string{vmmodel.ControllerKey: vmsettings.ThreadedController})
}

// checkNew checks the configuration of a VM without a template.
func (v *vmFacts) checkNew(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if vmmodel.IsLinked(c.Config) {
		f.AddAttributeError(settings.At("linked_clone"), "linked_clone needs a template", "Set template, or remove linked_clone.")
	}
	guestcheck.NodeOfNew(ctx, c, f)
	for slot, disk := range c.Elements("disks") {
		checkNewDisk(c, f, settings.At("disks").AtMapKey(slot), slot, disk)
	}
	volumes := 0
	eachVolume(c, func(_ string, at path.Path, volume map[string]attr.Value) {
		volumes++
		if settings.IsNull(volume["storage"]) && targetStorage(c) == "" && !settings.IsUnknown(c.Config.Values["storage"]) {
			f.AddAttributeError(at, "The new volume needs a storage", "Set the storage attribute of this volume or of the VM, or set the provider's defaults.storage.")
		}
	})
	cloudInit := c.Config.Values[vmsettings.CloudInitGroup.Name]
	driveNeedsStorage := !settings.IsNull(cloudInit) && settings.IsNull(settings.Fields(cloudInit)[vmsettings.DriveStorageName])
	mayHaveVolume := volumes > 0 || c.HasUnknown("disks")
	mayHaveStorage := targetStorage(c) != "" || settings.IsUnknown(c.Config.Values["storage"])
	if driveNeedsStorage && !mayHaveVolume && !mayHaveStorage {
		f.AddAttributeError(settings.At(vmsettings.CloudInitGroup.Name), "The cloud-init drive needs a storage", "Set the VM's storage attribute, or the provider's defaults.storage.")
	}
	v.checkSystem(c, f)
}

// plannedHasSystem signals to the second plan of a replacement that the VM was cloned, restored or
// imported.
const plannedHasSystem tfbase.PlanField[bool] = "has_system"

// trackSystem determines whether a new VM replaces one whose operating system came from a template,
// a backup or an image.
func (d *vmDraft) trackSystem(ctx context.Context) {
	if d.Creates() {
		d.replacesSystem = plannedHasSystem.Get(ctx, d.Private, d.Diags)
	} else if (inherits(d.State) || bootsFromImage(d.State)) && !inherits(d.Config) {
		plannedHasSystem.Set(ctx, d.Private, true, d.Diags)
	}
}

// bootsFromImage reports whether a disk was imported from an image, unless the boot order leaves it out.
func bootsFromImage(state settings.Document) bool {
	order := state.List("boot_order")
	for slot := range state.Disks() {
		if settings.IsKnown(vmmodel.ImageOf(state, slot)) && (len(order) == 0 || slices.Contains(order, slot)) {
			return true
		}
	}
	return false
}

// checkSystem warns about a VM that has nothing to boot, usually because template was forgotten. It
// rejects such a VM if it would replace one whose template or import_from was removed from the configuration.
// Setting boot_order declares that a blank VM is intended.
func (v *vmFacts) checkSystem(c *guestplan.Change, f *guestplan.Findings) {
	named := c.Config.List("boot_order")
	isMeantBlank := len(named) > 0 && !v.replacesSystem
	if slices.ContainsFunc(named, guestconfig.NetworkSlots.Has) || isMeantBlank {
		return
	}
	if slices.ContainsFunc([]string{"disks", "cdrom", "boot_order"}, c.HasUnknown) {
		return
	}
	for _, disk := range c.Elements("disks") {
		if !settings.IsNull(disk["import_from"]) || isExternal(disk) {
			return
		}
	}
	for _, drive := range c.Elements("cdrom") {
		if settings.TextOf(drive["volume_id"]) != vmsettings.NoMedium {
			return
		}
	}
	const blank = "The new VM has neither a template nor an image, so its disks are blank. Set template, import_from of a disk, or an image in cdrom. "
	if v.replacesSystem {
		f.AddAttributeError(settings.At("template"), "Cannot replace the VM: the new one would have no operating system to boot",
			blank+"The previous VM, whether or not it still exists, was cloned, restored, imported or built from an image. To replace it with a blank VM, list a network "+
				"device in boot_order, or destroy the resource first.")
		return
	}
	f.AddAttributeWarning(settings.At("template"), "The VM has no system to boot", blank+"If a blank VM is intended, set boot_order.")
}
