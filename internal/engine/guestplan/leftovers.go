package guestplan

import (
	"context"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// IsLost reports whether the last refresh found that the guest in the state no longer exists.
func (d *Draft) IsLost() bool {
	return d.State.Exists() && (d.ownership == proxmox.Gone.String() || d.ownership == proxmox.Unmanaged.String())
}

// IsTaken reports whether the last refresh found another guest under the state's VMID.
func (d *Draft) IsTaken() bool { return d.ownership == proxmox.Unmanaged.String() }

// holdsLeftovers reports whether a listed guest is the temporary owner of another's leftovers.
func holdsLeftovers(ctx context.Context, client *proxmox.Client, guest proxmox.Resource) bool {
	config, err := client.View.GuestConfig(ctx, guestconfig.Kind(guest.Type), guest.Node, guest.VMID)
	return err == nil && lifecycle.HoldsLeftovers(config)
}

// planLeftovers plans an update that deletes the leftovers of an earlier apply.
func (d *Draft) planLeftovers() {
	if left := guests.LeftoversIn(d.Known); len(left) > 0 {
		d.Plan.SetUnknown(settings.AppliedName)
		d.SetSlotsUncertain()
		d.PlanUnusedDeletion("which an earlier apply left behind", left...)
	}
}
