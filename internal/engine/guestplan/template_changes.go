package guestplan

import (
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// FinishesTemplate reports whether the run finishes the creation of the template source, which may be nil. The checks
// of a clone of that template must then wait until the CLI repeats the plan during the apply, because an error now
// would block the template's update too.
func (c *Change) FinishesTemplate(source *guestconfig.Config) bool {
	if source == nil || !guests.IsUnfinishedTemplate(source) {
		return false
	}
	return c.Data.Run().Guest(source.VMID).Template.AwaitsChange
}

// AwaitsTemplate reports whether the run changes the template that an attribute of a new guest names. What the guest
// inherits is then unknown until the CLI repeats the plan during the apply.
func (c *Change) AwaitsTemplate(name string) bool {
	if !c.Creates() || c.Client == nil {
		return false
	}
	return c.Data.Run().Guest(c.Config.Integer(name)).Template.AwaitsChange
}
