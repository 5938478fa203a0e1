package vmplan

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// templateQuery is the result of reading a new clone's template.
type templateQuery struct {
	config *guestconfig.Config
	err    error
}

// resolveTemplate reads a new clone's template, and plans the clone's node if that follows from it.
func (d *vmDraft) resolveTemplate(ctx context.Context) {
	if !d.Creates() || guests.IsRestored(d.Plan) || !settings.IsKnown(d.Config.Values["template"]) {
		return
	}
	config, err := vmmodel.ReadTemplate(ctx, d.Client, d.Config.Integer("template"))
	if err == nil {
		config = d.PlanNodeOfClone(config)
	}
	d.cloned = templateQuery{config, err}
}

// checkTemplate checks the template and the VM to be cloned from it.
func (d *vmDraft) checkTemplate(ctx context.Context, c *guestplan.Checker) {
	if vmmodel.IsLinked(d.Config) {
		tfbase.CheckPlannedTemplate(ctx, c.Client, vmmodel.Kind.Kind, d.Config.Integer("template"), d.Diags)
	}
	if !settings.IsKnown(d.Config.Values["template"]) {
		return
	}
	template, ok := d.usableTemplate(c, d.Config.Integer("template"))
	if !ok {
		return
	}
	d.checkInherited(template)
	c.CheckSourceAccess(ctx, template, d.storage())
	d.checkLinked(template)
	d.checkPassthrough(c, template)
	switch {
	case c.Node == "" || c.Node == template.Node:
	case tfbase.CheckNode(ctx, c.Client, c.Node, settings.At("node"), d.Diags):
		d.checkCrossNodeClone(ctx, c, template)
	default:
		c.Node = "" // Skip the remaining checks of this node.
	}
}

// checkPassthrough rejects a template or backup with a host PCI or USB device, which only root@pam can
// clone or restore.
func (d *vmDraft) checkPassthrough(c *guestplan.Checker, template *guestconfig.Config) {
	for _, slot := range slices.Sorted(maps.Keys(template.Current)) {
		switch {
		case !vmmodel.IsPassthrough(slot, template.Get(slot)) || c.Client.IsRoot():
		case guests.IsRestored(d.Plan):
			d.Diags.AddAttributeError(settings.At("restore_from"), "Only root@pam can restore the backup: it has a host device",
				fmt.Sprintf("The backup has %s: %s, which Proxmox VE denies to every API token. Log in as root@pam with its password. Or remove restore_from, "+
					"and restore the backup over the VM in Proxmox VE as root; the VM stays managed.", slot, template.Get(slot)))
		default:
			d.Diags.AddAttributeError(settings.At("template"), fmt.Sprintf("Only root@pam can clone template %d: it has a host device", template.VMID),
				fmt.Sprintf("The template has %s: %s. Give the template that device through a resource mapping, or log in as root@pam with its password.", slot, template.Get(slot)))
		}
	}
}

// checkBackup checks the backup and the VM to be restored from it.
func (d *vmDraft) checkBackup(ctx context.Context, c *guestplan.Checker) {
	if vmmodel.IsLinked(d.Config) {
		d.Diags.AddAttributeError(settings.At("linked_clone"), "A VM restored from a backup cannot be a linked clone", "Remove linked_clone while restore_from is set.")
	}
	backup := c.CheckBackup(ctx, d.storage())
	if backup == nil {
		return
	}
	d.checkInherited(backup)
	c.CheckSourceAccess(ctx, backup, d.storage())
	d.checkBackupDrives(d.template)
	d.checkBackupEFIDisk(backup)
	d.checkPassthrough(c, backup)
	var lacking []string
	for slot, disk := range d.Elements("disks") {
		_, inBackup := backup.Disks()[slot]
		device, at := !settings.IsNull(disk["host_device"]), settings.At("disks").AtMapKey(slot).AtName("host_device")
		switch {
		case device && inBackup:
			d.Diags.AddAttributeError(at, "Cannot restore "+slot+" to a host device", "PVE restores it from the backup as a volume. "+
				"Remove host_device from this disk, and set the VM's storage attribute.")
		case device:
			d.Diags.AddAttributeWarning(at, "A host device is not restored",
				slot+" is not restored: it is a host device. The device is attached with its current content. Two "+
					"running VMs that share a device destroy its data: keep the original VM stopped.")
		case !inBackup && settings.IsNull(disk["import_from"]) && !isExternal(disk):
			lacking = append(lacking, slot)
		}
	}
	c.WarnMissingFromBackup(lacking)
}

// checkInherited checks the configuration against what the VM inherits from its template or backup.
func (d *vmDraft) checkInherited(source *guestconfig.Config) {
	template := d.Inherited(source)
	d.source, d.template = source, template
	d.Actual = vmmodel.Kind.AllSettings(guests.EffectiveValues(template))
	if !d.AwaitsTemplate("template") {
		d.checkPrerequisites(d.Actual)
		d.warnOfInheritedVolumes(template)
	}
	d.checkBootDisk(template)
	d.checkTemplateDrives(template)
	d.checkDriveSlot(template.Get(vmmodel.DriveLocationIn(d.Config).Slot))
	for slot, disk := range d.Elements("disks") {
		d.checkTemplateDisk(template, slot, disk)
	}
}

// origin describes the source for messages: a template, or the backup, which has no VMID.
func origin(template *guestconfig.Config) string {
	if template.VMID == 0 {
		return "the backup"
	}
	return fmt.Sprintf("template %d", template.VMID)
}

// usableTemplate returns the template's configuration, or reports why it cannot be cloned.
func (d *vmDraft) usableTemplate(c *guestplan.Checker, vmid int) (*guestconfig.Config, bool) {
	here := settings.At("template")
	if c.Bounds.Contains(vmid) {
		d.Diags.AddAttributeError(here, fmt.Sprintf("Template %d is inside the vmid_range", vmid),
			fmt.Sprintf("The range %s is for guests that the provider creates and destroys. Add %d to vmid_range.except, or use a template whose VMID is outside that range.", c.Bounds, vmid))
		return nil, false
	}
	config, err := d.cloned.config, d.cloned.err
	if errors.Is(err, vmmodel.ErrNoGuest) && c.MayBePlannedTemplate(vmid) {
		return nil, false // The apply finds the template, or reports that it is missing.
	}
	if d.FinishesTemplate(config) {
		return nil, false // The apply finishes the template, and then repeats this plan.
	}
	if err != nil {
		explain.AddAttributeError(d.Diags, here, fmt.Sprintf("use VM %d as a template", vmid), err)
		return nil, false
	}
	return config, true
}

// warnTemplateMayBeGone warns of an unknown template, if the VM's last one is not in the cluster. It
// cannot wait for a replacement: only the second plan learns of -replace, and the CLI drops its warnings.
func (d *vmDraft) warnTemplateMayBeGone(ctx context.Context) {
	isUndecided := d.Config.Values["template"].IsUnknown() && !handover.PlanOf(ctx).IsNewTemplate("template")
	if !isUndecided || d.Client == nil || d.Imported || settings.IsNull(d.State.Values["template"]) || guests.IsRestored(d.Plan) {
		return
	}
	if _, listed, err := d.Client.View.Guest(ctx, d.State.Integer("template")); listed || err != nil {
		return
	}
	d.Diags.AddAttributeWarning(settings.At("template"), "A replacement may destroy the VM and then find no template",
		fmt.Sprintf("template of %s is unknown until apply, and its last template was not found. If this plan replaces the VM, the template is checked only after the destroy. "+
			"In that case, first apply what template depends on with -target, or set lifecycle { create_before_destroy = true }.", vmmodel.Kind.Describe(d.State)))
}

// checkBootDisk rejects the first slot of a bus if it is likely mistaken for the boot disk: it
// would be a new, empty disk next to the one that the guest boots from.
func (d *vmDraft) checkBootDisk(template *guestconfig.Config) {
	boot, ok := template.BootDisk()
	if !ok {
		return
	}
	disks := d.Config.Disks()
	if _, named := disks[boot]; named {
		return
	}
	for slot := range d.Elements("disks") {
		if _, actual := template.Disks()[slot]; actual || !strings.HasSuffix(slot, "0") || strings.Trim(slot, "0123456789")+"0" != slot {
			continue
		}
		d.Diags.AddAttributeError(settings.At("disks").AtMapKey(slot), fmt.Sprintf("The boot disk of %s is %s, not %s", origin(template), boot, slot),
			fmt.Sprintf("%s would be a new, empty disk. Configure %s to grow the boot disk. To add an empty disk at %s anyway, "+
				"configure %s too, for example as %s = {}.", slot, boot, slot, boot, boot))
	}
}

func (d *vmDraft) checkTemplateDisk(template *guestconfig.Config, slot string, disk map[string]attr.Value) {
	here := settings.At("disks").AtMapKey(slot)
	if _, isDrive := template.CDROMs()[slot]; isDrive {
		d.Diags.AddAttributeError(here, "Cannot use "+slot+" for a disk: it is a CD-ROM drive", fmt.Sprintf("In %s it is %s=%s. A disk needs another slot.", origin(template), slot, template.Get(slot)))
		return
	}
	actual, exists := template.Disks()[slot]
	if !exists {
		d.checkNewDisk(here, slot, disk)
		return
	}
	if !settings.IsNull(disk["host_device"]) {
		d.checkHostDevice(here, slot, actual, disk)
		return
	}
	// The backup determines a restored VM's disk contents, whatever image they were first imported
	// from.
	if !settings.IsNull(disk["import_from"]) && !guests.IsRestored(d.Plan) {
		d.Diags.AddAttributeError(here.AtName("import_from"), "Cannot import an image: "+slot+" comes from the template",
			fmt.Sprintf("Template %d has %s=%s. Use import_from in another slot, or in a VM without a template.", template.VMID, slot, template.Get(slot)))
	}
	if actual.Size != nil {
		d.checkGrowth(here, slot, disk["size_gib"], *actual.Size, "of "+origin(template)+" is")
	}
}

// checkDiskRemovals rejects detaching the boot disk.
func (d *vmDraft) checkDiskRemovals(ctx context.Context, c *guestplan.Checker) {
	removed := guestplan.Removed("disks", d.Applied, d.Config)
	if len(removed) == 0 {
		return
	}
	config, err := c.Client.View.VMConfig(ctx, d.State.Node(), d.State.VMID())
	if err != nil {
		explain.AddError(d.Diags, "read the VM's boot order", err)
		return
	}
	if boot, ok := config.BootDisk(); ok && slices.Contains(removed, boot) {
		d.Diags.AddAttributeError(settings.At("disks"), boot+" cannot be removed: it is the boot disk", "Keep it unchanged with disks = { "+boot+" = {} }. To boot from another disk, "+
			"change boot_order first, in an apply that keeps the disk, and reboot the VM if it is running.")
	}
}
