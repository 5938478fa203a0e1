package guestplan

import (
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// announceTemplateChange tells a template's new clones that it will not stay as they read it.
func (d *Draft) announceTemplateChange() {
	isTemplate := d.Kind.OnlyTemplates || d.Kind.IsTemplate(d.Config)
	if vmid := d.Plan.VMID(); isTemplate && vmid != 0 && d.Client != nil && d.Changes() && len(d.Replaces) == 0 {
		guests.ChangingTemplate.Put(d.Client.Facts, vmid, d.Plan.Node())
	}
}

// FinishesTemplate reports whether the run finishes the creation of a template, which may be nil. The plan of a
// guest that is copied from it must then leave the checks to the plan that the apply repeats, because an
// error would block the template's update too.
func (c *Change) FinishesTemplate(source *guestconfig.Config) bool {
	if source == nil || !guests.IsUnfinishedTemplate(source) {
		return false
	}
	_, changes := guests.ChangingTemplate.Get(c.Client.Facts, source.VMID)
	return changes
}

// AwaitsTemplate reports whether the run changes the template that an attribute of a new guest names.
// What the guest inherits is then known only to the plan that the apply repeats.
func (c *Change) AwaitsTemplate(name string) bool {
	if !c.Creates() || c.Client == nil {
		return false
	}
	_, changes := guests.ChangingTemplate.Get(c.Client.Facts, c.Config.Integer(name))
	return changes
}
