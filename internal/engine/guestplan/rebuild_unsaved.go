package guestplan

import (
	"maps"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// An apply that is killed in the last step of a rebuild saves nothing of it: see [settings.Bookkeeping.Rebuilt]. The guest
// may have worked with its new system for a long time since. So neither the same configuration nor a revert rebuilds it.

// acceptUnsavedRebuild plans an update that only records the rebuild, unless that was a reinstall from another source
// than the configured one.
func (d *Draft) acceptUnsavedRebuild() {
	switch {
	case d.Rebuilt == "":
		return
	case records.IsBackupSource(d.Rebuilt): // The state has its trigger among the earlier ones.
	case d.Rebuilt == guests.ReinstallRequest(d.Config):
		d.takeConfiguredSources()
	default:
		return
	}
	d.acceptsRebuild, d.forcesUpdate = true, true
}

// takeConfiguredSources gives [Change.State] the template, the trigger and the images that the apply would have saved.
func (d *Draft) takeConfiguredSources() {
	if template := d.Config.Values["template"]; !settings.IsNull(template) {
		d.State.Values["template"] = template
	}
	if d.State.Reinstall() != nil && d.Config.Reinstall() != nil {
		d.State.SetAt(settings.At("reinstall").AtName("trigger"), d.Config.Reinstall()["trigger"])
	}
	for slot, disk := range d.Elements("disks") {
		if image := disk["import_from"]; !settings.IsNull(image) && d.Device(slot) != "" {
			d.takeImage(slot, image)
		}
	}
}

// takeImage sets the import_from of a disk in [Change.State], which may have no entry for that disk.
func (d *Draft) takeImage(slot string, image attr.Value) {
	g, disks := d.Kind.VolumeGroupOf(slot), map[string]attr.Value{}
	fields := settings.Document{Types: g.ObjectType().AttrTypes}.Nulls()
	maps.Copy(disks, d.State.Disks())
	maps.Copy(fields, settings.Fields(disks[slot]))
	fields["import_from"] = image
	disks[slot] = g.Object(fields)
	d.State.Values[g.Name] = g.Mapping(disks)
}

// unsavedRebuild returns the value of [settings.Bookkeeping.Rebuilt] after the apply. It stays until an edit of the source.
func (d *Draft) unsavedRebuild() string {
	if d.Rebuilt == "" || d.acceptsRebuild || d.Decided.Rebuild.Restores() || guests.ReinstallRequest(d.Plan) != guests.ReinstallRequest(d.State) {
		return ""
	}
	return d.Rebuilt
}

// announceUnsavedRebuild tells of the rebuild, unless the plan gives the guest another system anyway.
func (d *Draft) announceUnsavedRebuild() {
	if d.Rebuilt == "" || d.Decided.Rebuild.Exchanges() || d.isReplaced() || d.isInDestroy() {
		return
	}
	const unsaved = ", and could not save that in the state. The data that it has replaced is gone. "
	guest, here := d.Kind.Describe(d.State), settings.At("reinstall")
	switch {
	case records.IsBackupSource(d.Rebuilt):
		d.Diags.AddAttributeWarning(settings.At(backupName), "An interrupted apply has restored a guest",
			"An earlier apply has restored "+guest+" from a backup"+unsaved+"This apply only records the restore, and the guest keeps the data that it has now.")
	case d.acceptsRebuild:
		d.Diags.AddAttributeWarning(here, "An interrupted apply has reinstalled a guest",
			"An earlier apply has reinstalled "+guest+" as configured"+unsaved+"This apply only records the reinstall, and does not repeat it.")
	default:
		d.Diags.AddAttributeWarning(here, "A guest was reinstalled from another source than the configured one",
			"An earlier apply has reinstalled "+guest+unsaved+"That apply had another template, image or reinstall.trigger, and a revert does not reinstall the guest again.\n\n"+
				"To keep its present system, put those values back. To reinstall it from the configured source, which erases that system, give reinstall.trigger a new value.")
	}
}
