package guests

import (
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/runfacts"
)

// changingTemplate has the VMIDs of templates whose planned change has not been applied yet, with the
// planned node of each, or "" if that is unknown.
var changingTemplate runfacts.Map[int, string]

// announceTemplateChange tells a template's new clones that it will not stay as they read it.
func (d *Draft) announceTemplateChange() {
	isTemplate := d.Kind.OnlyTemplates || d.Kind.isTemplate(d.Config)
	if vmid := d.Plan.VMID(); isTemplate && vmid != 0 && d.Client != nil && d.Changes() && len(d.Replaces) == 0 {
		changingTemplate.Put(d.Client.Facts, vmid, d.Plan.Node())
	}
}

// IsUnfinishedTemplate reports whether a clone's source is still being created, and no template yet. It has no
// marker until the task that creates it has ended.
func IsUnfinishedTemplate(source *guestconfig.Config) bool {
	return !source.Template() && (isCreating(source) || source.Lock() == "create" || source.Lock() == "clone")
}

// FinishesTemplate reports whether the run finishes the creation of a template, which may be nil. The plan of a
// guest that is copied from it must then leave the checks to the plan that the apply repeats, because an
// error would block the template's update too.
func (d *Draft) FinishesTemplate(source *guestconfig.Config) bool {
	if source == nil || !IsUnfinishedTemplate(source) {
		return false
	}
	_, changes := changingTemplate.Get(d.Client.Facts, source.VMID)
	return changes
}

// AwaitsTemplate reports whether the run changes the template that an attribute of a new guest names.
// What the guest inherits is then known only to the plan that the apply repeats.
func (d *Draft) AwaitsTemplate(name string) bool {
	if !d.Creates() || d.Client == nil {
		return false
	}
	_, changes := changingTemplate.Get(d.Client.Facts, d.Config.Integer(name))
	return changes
}
