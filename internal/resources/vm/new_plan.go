package vm

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/framework/guests"
	"terraform-provider-proxmox/internal/framework/settings"
	"terraform-provider-proxmox/internal/proxmox"
)

// planNew plans a VM that is no clone: it is on a node that is named, and without a backup
// all that it has is known.
func (d *vmDraft) planNew() {
	if isClone(d.Plan) && !guests.IsRestored(d.Plan) {
		return
	}
	d.PlanAllowedNode()
	if guests.IsRestored(d.Plan) {
		return
	}
	d.Has = kind.Everything(map[string]string{controllerKey: newController})
}

// checkNew checks what a VM without a template is made of.
func (d *vmDraft) checkNew(ctx context.Context, c *guests.Checker) {
	if isLinked(d.Config) {
		d.Diags.AddAttributeError(settings.At("linked_clone"), "There is no template to clone", "Give template, or leave linked_clone out.")
	}
	c.CheckNodeOfNew(ctx)
	d.checkCompany(d.Has)
	for slot, disk := range d.Elements("disks") {
		d.checkNewDisk(settings.At("disks").AtMapKey(slot), slot, disk)
	}
	volumes := 0
	d.eachVolume(func(_ string, at path.Path, volume map[string]attr.Value) {
		volumes++
		if settings.IsNull(volume["storage"]) && d.storage() == "" && !isUnknown(d.Config.Values["storage"]) {
			d.Diags.AddAttributeError(at, "The new volume needs a storage", "Give storage here or for the whole VM, or the provider's defaults.storage.")
		}
	})
	if !settings.IsNull(d.Config.Values[cloudInitGroup.Name]) && d.storage() == "" && volumes == 0 && !isUnknown(d.Config.Values["storage"]) && !isUnknown(d.Config.Values["disks"]) {
		d.Diags.AddAttributeError(settings.At(cloudInitGroup.Name), "The cloud-init drive needs a storage", "Give storage for the VM, or the provider's defaults.storage.")
	}
	d.refuseNoSystem()
}

// refuseNoSystem refuses a VM that has nothing to boot, most often since its template was
// forgotten, or left out once the VM was there: one that takes its place would be blank.
func (d *vmDraft) refuseNoSystem() {
	for _, slot := range d.Config.List("boot_order") {
		if proxmox.NetworkSlots.Has(slot) {
			return
		}
	}
	for _, name := range []string{"disks", "cdrom", "boot_order"} {
		if isUnknown(d.Config.Values[name]) {
			return
		}
	}
	for _, disk := range d.Elements("disks") {
		if !settings.IsNull(disk["import_from"]) || !settings.IsNull(disk["host_device"]) || isHeld(disk) {
			return
		}
	}
	for _, drive := range d.Elements("cdrom") {
		if settings.TextOf(drive["volume_id"]) != noMedium {
			return
		}
	}
	d.Diags.AddAttributeError(settings.At("template"), "The VM would have no system",
		"It has neither a template nor an image: its disks are blank. Give template, import_from of a disk, or an image in cdrom; "+
			"or name a network device in boot_order, if it is installed over the network.")
}
