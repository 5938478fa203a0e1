package guestplan

import (
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
)

// IsLost reports whether the last refresh found that the guest in the state no longer exists.
func (c *Change) IsLost() bool {
	return c.State.Exists() && (c.ownership == proxmox.Gone.String() || c.ownership == proxmox.Unmanaged.String())
}

// IsTaken reports whether the last refresh found another guest under the state's VMID.
func (c *Change) IsTaken() bool { return c.ownership == proxmox.Unmanaged.String() }

// planLeftovers plans an update that deletes the leftovers of an earlier apply.
func (d *Draft) planLeftovers() {
	if left := guests.DeletableLeftovers(d.Known); len(left) > 0 {
		d.Plan.SetUnknown(settings.AppliedName)
		d.PlanUnusedDeletion("which an earlier apply left behind", left...)
	}
}
