package vmplan

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/clustercheck"
	"terraform-provider-proxmox/internal/engine/guestcheck"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/forecast"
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
	if err == nil && !d.Data.VMIDRange.Contains(config.VMID) {
		d.PlanClone(config)
	}
	d.cloned = templateQuery{config, err}
}

// checkTemplate checks the template and the VM to be cloned from it.
func (v *vmFacts) checkTemplate(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if vmmodel.IsLinked(c.Config) {
		clustercheck.CheckPlannedTemplate(ctx, c.Client, vmmodel.Kind.Kind, "template", c.Config.Integer("template"), c.Node, &f.Diagnostics)
	}
	if !settings.IsKnown(c.Config.Values["template"]) {
		return
	}
	template, ok := v.usableTemplate(c, f, c.Config.Integer("template"))
	if !ok {
		return
	}
	checkInherited(c, f)
	checkLinked(c, f, template)
	checkClonedTemplate(ctx, c, f, template, targetStorage(c))
	switch {
	case c.Node == "" || c.Node == template.Node:
		if !vmmodel.IsLinked(c.Plan) && !c.HasUnknown("linked_clone") && !c.HasUnknown("storage") {
			guestcheck.RoomBesideSource(ctx, c, f, targetStorage(c), "storage")
		}
	case clustercheck.CheckNode(ctx, c.Client, c.Node, settings.At("node"), &f.Diagnostics):
		checkCrossNodeClone(ctx, c, f, template)
	default:
		f.Halt()
	}
}

// checkBackup checks the backup and the VM to be restored from it.
func checkBackup(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if vmmodel.IsLinked(c.Config) {
		f.AddAttributeError(settings.At("linked_clone"), "A VM restored from a backup cannot be a linked clone", "Remove linked_clone while restore_from is set.")
	}
	backup := guestcheck.Backup(ctx, c, f, targetStorage(c))
	if backup == nil {
		return
	}
	checkInherited(c, f)
	checkRestoredBackup(c, f, backup, c.Inherited)
	checkBackupEFIDisk(f, backup)
	for slot, disk := range c.Elements("disks") {
		_, inBackup := backup.Disks()[slot]
		device, at := !settings.IsNull(disk["host_device"]), settings.At("disks").AtMapKey(slot).AtName("host_device")
		switch {
		case device && inBackup:
			f.AddAttributeError(at, "Cannot restore "+slot+" to a host device", "PVE restores it from the backup as a volume. "+
				"Remove host_device from this disk, and set the VM's storage attribute.")
		case device:
			f.AddAttributeWarning(at, "A host device is not restored",
				slot+" is not restored: it is a host device. The device is attached with its current content. Two "+
					"running VMs that share a device destroy its data: keep the original VM stopped.")
		}
	}
}

// checkInherited checks the configuration against what the VM inherits from its template or backup.
func checkInherited(c *guestplan.Change, f *guestplan.Findings) {
	template := c.Inherited
	if !c.AwaitsTemplate("template") {
		checkInheritedVolumes(c, f, template)
	}
	checkBootDisk(c, f, template)
	checkTemplateDrives(c, f, template)
	checkDriveSlot(c, f, template.Get(vmmodel.DriveLocationIn(c.Config).Slot))
	for slot, disk := range c.Elements("disks") {
		checkTemplateDisk(c, f, template, slot, disk)
	}
}

// origin describes the source for messages: a template, or the backup, which has no VMID.
func origin(template *guestconfig.Config) string {
	if isBackup(template) {
		return "the backup"
	}
	return fmt.Sprintf("template %d", template.VMID)
}

// usableTemplate returns the template's configuration, or reports why it cannot be cloned.
func (v *vmFacts) usableTemplate(c *guestplan.Change, f *guestplan.Findings, vmid int) (*guestconfig.Config, bool) {
	here := settings.At("template")
	if !isOutsideRange(c, f, vmid) {
		return nil, false
	}
	config, err := v.cloned.config, v.cloned.err
	if errors.Is(err, vmmodel.ErrNoGuest) && guestcheck.MayBePlannedTemplate(c, vmid) {
		return nil, false // The apply finds the template, or reports that it is missing.
	}
	if c.FinishesTemplate(config) {
		return nil, false // The apply finishes the template, and then repeats this plan.
	}
	if err != nil {
		explain.AddAttributeError(&f.Diagnostics, here, fmt.Sprintf("use VM %d as a template", vmid), err)
		return nil, false
	}
	return c.Source, true
}

// warnTemplateMayBeGone warns of an unknown template, if the VM's last one is not in the cluster. It
// cannot wait for a replacement: only the second plan learns of -replace, and the CLI drops its warnings.
func warnTemplateMayBeGone(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	isUnknown := c.HasUndecidedSource || c.Config.Values["template"].IsUnknown()
	isUndecided := isUnknown && !handover.PlanOf(ctx).IsNewTemplate("template")
	if !isUndecided || c.Client == nil {
		return
	}
	hasLastTemplate := !c.Imported && !settings.IsNull(c.State.Values["template"])
	if !hasLastTemplate || guests.IsRestored(c.Config) {
		return
	}
	if _, listed, err := c.Client.View.Guest(ctx, c.State.Integer("template")); listed || err != nil {
		return // The refresh reports a cluster that cannot be listed.
	}
	f.AddAttributeWarning(settings.At("template"), "A replacement may destroy the VM and then find no template",
		fmt.Sprintf("template of %s is unknown until apply, and its last template was not found, so a replacement checks the template only after the destroy. "+
			"Before you replace the VM, apply what template depends on with -target, or set lifecycle { create_before_destroy = true }.", vmmodel.Kind.Describe(c.State)))
}

// checkBootDisk rejects the first slot of a bus if it is likely mistaken for the boot disk: it
// would be a new, empty disk next to the one that the guest boots from.
func checkBootDisk(c *guestplan.Change, f *guestplan.Findings, template *guestconfig.Config) {
	boot, ok := template.BootDisk()
	if !ok {
		return
	}
	disks := c.Config.Disks()
	mayMove := func(disk attr.Value) bool { return settings.IsUnknown(settings.Field(disk, guests.MovedFromName)) }
	if _, named := disks[boot]; named || slices.ContainsFunc(slices.Collect(maps.Values(disks)), mayMove) {
		return
	}
	for slot := range c.Elements("disks") {
		if _, actual := template.Disks()[slot]; actual || !isFirstOfBus(slot) {
			continue
		}
		f.Forecast(forecast.Settings.Finds(settings.At("disks").AtMapKey(slot), fmt.Sprintf("The boot disk of %s is %s, not %s", origin(template), boot, slot),
			fmt.Sprintf("%s would be a new, empty disk. Configure %s to grow the boot disk. %s To add an empty disk at %[1]s anyway, "+
				"configure %[2]s too, for example as %[2]s = {}.", slot, boot, guestplan.MoveRemedy(boot, slot))))
	}
}

func checkTemplateDisk(c *guestplan.Change, f *guestplan.Findings, template *guestconfig.Config, slot string, disk map[string]attr.Value) {
	here := settings.At("disks").AtMapKey(slot)
	if _, isDrive := template.CDROMs()[slot]; isDrive {
		f.AddAttributeError(here, "Cannot use "+slot+" for a disk: it is a CD-ROM drive", fmt.Sprintf("In %s it is %s=%s. A disk needs another slot.", origin(template), slot, template.Get(slot)))
		return
	}
	actual, exists := template.Disks()[slot]
	if !exists {
		checkNewDisk(c, f, here, slot, disk)
		return
	}
	if !settings.IsNull(disk["host_device"]) {
		checkHostDevice(f, here, slot, actual, disk)
		return
	}
	// The backup determines a restored VM's disk contents, whatever image they were first imported
	// from.
	if !settings.IsNull(disk["import_from"]) && !guests.IsRestored(c.Plan) {
		f.AddAttributeError(here.AtName("import_from"), "Cannot import an image: "+slot+" comes from the template",
			fmt.Sprintf("Template %d has %s=%s. Use import_from in another slot, or in a VM without a template.", template.VMID, slot, template.Get(slot)))
	}
	if actual.Size != nil {
		checkGrowth(c, f, here, slot, disk["size_gib"], *actual.Size, "of "+origin(template)+" is")
	}
}
