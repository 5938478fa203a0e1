package guestplan

import (
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// FinishesTemplate reports whether the run finishes the creation of a template, which may be nil. The plan of a
// guest that is copied from it must then leave the checks to the plan that the apply repeats, because an
// error would block the template's update too.
func (c *Change) FinishesTemplate(source *guestconfig.Config) bool {
	if source == nil || !guests.IsUnfinishedTemplate(source) {
		return false
	}
	return c.Data.Run().Guest(source.VMID).Template.AwaitsChange
}

// AwaitsTemplate reports whether the run changes the template that an attribute of a new guest names.
// What the guest inherits is then known only to the plan that the apply repeats.
func (c *Change) AwaitsTemplate(name string) bool {
	if !c.Creates() || c.Client == nil {
		return false
	}
	return c.Data.Run().Guest(c.Config.Integer(name)).Template.AwaitsChange
}
