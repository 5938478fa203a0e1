package vm

import (
	"context"
	"errors"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
	"terraform-provider-proxmox/internal/tfbase"
)

// controllerKey is the configuration key of scsi_controller.
const controllerKey = "scsihw"

// newController is the SCSI controller of a VM without a template. PVE's default is a model from
// 1998, for which the kernels of many images have no driver. PVE's web interface also sets this
// one.
const newController = "virtio-scsi-single"

// isClone reports whether a VM is, or will be, cloned from a template.
func isClone(d settings.Document) bool { return !settings.IsNull(d.Values["template"]) }

// inherits reports whether a VM inherits settings from a template or a backup.
func inherits(d settings.Document) bool { return isClone(d) || guests.IsRestored(d) }

// build creates a VM without a template, with its disks and entire configuration, in one call.
func (a *vmApply) build(ctx context.Context) error {
	spec, err := a.vmSpec(ctx)
	if err != nil {
		return err
	}
	created, err := lifecycle.CreateVM(ctx, a.Client, spec)
	if a.skipUnsupportedUpgrade(err) {
		delete(spec.Settings, upgradeKey)
		created, err = lifecycle.CreateVM(ctx, a.Client, spec)
	}
	return a.RecordCreated(created, err)
}

func (a *vmApply) vmSpec(ctx context.Context) (lifecycle.VMSpec, error) {
	node := a.Plan.Node()
	if node == "" {
		return lifecycle.VMSpec{}, errors.New("a VM without a template needs a node: set node, or the provider's defaults.node")
	}
	w, err := a.wanted(&guestconfig.Config{Kind: guestconfig.KindVM, Node: node})
	if err != nil {
		return lifecycle.VMSpec{}, err
	}
	values := w.Update().Set
	name, description := values["name"], values["description"]
	delete(values, "name")
	delete(values, "description")
	if values[controllerKey] == "" {
		values[controllerKey] = newController
	}
	bootFromImage(values, a.Plan)
	if smbios := values[vmsettings.SMBIOSKey]; smbios != "" { // PVE generates a UUID only if no SMBIOS field is set.
		if values[vmsettings.SMBIOSKey], err = (settings.Prop{Name: "uuid"}).Put(smbios, records.NewUID()); err != nil {
			return lifecycle.VMSpec{}, err
		}
	}
	return lifecycle.VMSpec{
		Node: node, Settings: values, Pool: a.Pool(), Name: name, Description: description,
		UID: records.NewUID(), VMID: a.Plan.VMID(), Progress: a.Progress(ctx),
	}, nil
}

// skipUnsupportedUpgrade reports whether a node rejected ciupgrade as unknown. If so, the rest of the apply
// omits it.
func (a *vmApply) skipUnsupportedUpgrade(refusal error) bool {
	if !slices.Contains(apierrors.UnknownParams(refusal), upgradeKey) {
		return false
	}
	a.Diags.AddAttributeWarning(settings.At(vmsettings.CloudInitGroup.Name).AtName("upgrade"), "The node does not support cloud_init.upgrade",
		"All other settings were written. Cloud-init decides by itself whether to upgrade packages, and plans show this diff until Proxmox VE on the node is upgraded.")
	a.withoutUpgrade = true
	return true
}

// planNew plans a VM that is not a clone. Its node must be specified, and unless it is restored
// from a backup, all its settings are known.
func (d *vmDraft) planNew() {
	if isClone(d.Plan) && !guests.IsRestored(d.Plan) {
		return
	}
	d.PlanAllowedNode()
	if guests.IsRestored(d.Plan) {
		return
	}
	d.Actual = kind.AllSettings(map[string]string{controllerKey: newController})
}

// checkNew checks the configuration of a VM without a template.
func (d *vmDraft) checkNew(ctx context.Context, c *guestplan.Checker) {
	if isLinked(d.Config) {
		d.Diags.AddAttributeError(settings.At("linked_clone"), "linked_clone needs a template", "Set template, or remove linked_clone.")
	}
	c.CheckNodeOfNew(ctx)
	d.checkPrerequisites(d.Actual)
	for slot, disk := range d.Elements("disks") {
		d.checkNewDisk(settings.At("disks").AtMapKey(slot), slot, disk)
	}
	volumes := 0
	d.eachVolume(func(_ string, at path.Path, volume map[string]attr.Value) {
		volumes++
		if settings.IsNull(volume["storage"]) && d.storage() == "" && !isUnknown(d.Config.Values["storage"]) {
			d.Diags.AddAttributeError(at, "The new volume needs a storage", "Set the storage attribute of this volume or of the VM, or set the provider's defaults.storage.")
		}
	})
	if !settings.IsNull(d.Config.Values[vmsettings.CloudInitGroup.Name]) && d.storage() == "" && volumes == 0 && settings.IsNull(settings.Fields(d.Config.Values[vmsettings.CloudInitGroup.Name])[vmsettings.DriveStorageName]) &&
		!isUnknown(d.Config.Values["storage"]) && !d.HasUnknown("disks") {
		d.Diags.AddAttributeError(settings.At(vmsettings.CloudInitGroup.Name), "The cloud-init drive needs a storage", "Set the VM's storage attribute, or the provider's defaults.storage.")
	}
	d.checkSystem()
}

// privateHasSystem signals to the second plan of a replacement that the VM was cloned, restored or
// imported.
const privateHasSystem = "has_system"

// trackSystem determines whether a new VM replaces one whose operating system came from a template
// or a backup.
func (d *vmDraft) trackSystem(ctx context.Context, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	if d.Creates() {
		d.replacesSystem, _ = tfbase.GetPrivate[bool](ctx, req.Private, privateHasSystem, d.Diags)
	} else if inherits(d.State) && !inherits(d.Config) {
		tfbase.SetPrivate(ctx, resp.Private, privateHasSystem, true, d.Diags)
	}
}

// checkSystem warns about a VM that has nothing to boot, usually because template was forgotten. It
// rejects such a VM if it would replace one whose template was removed from the configuration.
// Setting boot_order declares that a blank VM is intended.
func (d *vmDraft) checkSystem() {
	named := d.Config.List("boot_order")
	isMeantBlank := len(named) > 0 && !d.replacesSystem
	if slices.ContainsFunc(named, guestconfig.NetworkSlots.Has) || isMeantBlank {
		return
	}
	for _, name := range []string{"disks", "cdrom", "boot_order"} {
		if d.HasUnknown(name) {
			return
		}
	}
	for _, disk := range d.Elements("disks") {
		if !settings.IsNull(disk["import_from"]) || isExternal(disk) {
			return
		}
	}
	for _, drive := range d.Elements("cdrom") {
		if settings.TextOf(drive["volume_id"]) != vmsettings.NoMedium {
			return
		}
	}
	const blank = "The new VM has neither a template nor an image, so its disks are blank. Set template, import_from of a disk, or an image in cdrom. "
	if d.replacesSystem {
		d.Diags.AddAttributeError(settings.At("template"), "Cannot replace the VM: the new one would have no operating system to boot",
			blank+"The previous VM, whether or not it still exists, was cloned, restored or imported. To replace it with a blank VM, list a network "+
				"device in boot_order, or destroy the resource first.")
		return
	}
	d.Diags.AddAttributeWarning(settings.At("template"), "The VM has no system to boot", blank+"If a blank VM is intended, set boot_order.")
}
