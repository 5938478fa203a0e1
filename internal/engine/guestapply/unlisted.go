package guestapply

import (
	"context"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// recordUnlisted records the devices of a running VM whose written options take effect only at its next start, although
// PVE does not list them as pending.
func (n *NextBoot) recordUnlisted(ctx context.Context, before *guestconfig.Config, written proxmox.ConfigUpdate) {
	former := map[string]string{}
	for slot, device := range written.Set {
		if len(n.Kind.UnlistedChanges(slot, before.Get(slot), device)) > 0 {
			former[slot] = before.Get(slot)
		}
	}
	if len(former) > 0 && n.observeRunningGuest(ctx, true) {
		n.cloudInit.AddUnlisted(n.Kind, former, written.Set)
	}
}
