package guestcheck

import (
	"context"
	"fmt"
	"strconv"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
)

// Namesake warns that a new guest gets the name of one that this provider has created, as happens after
// the loss of a state. It reads only the guests that the cluster lists with that name.
func Namesake(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	name := c.Config.Text(c.Kind.NameAttribute)
	isAdditional := c.Creates() && c.Predecessor == 0 && c.Tainted == 0
	if name == "" || !isAdditional {
		return
	}
	listed, _ := c.Client.View.Inventory(ctx) // The apply looks for the name again.
	for other := range listed.Named(name) {
		isNamesake := other.Type == string(c.Kind.Kind) && other.VMID != c.Config.VMID() && c.Data.VMIDRange.Contains(other.VMID)
		if !isNamesake || c.Data.IsReplaced(other.VMID) || c.Data.IsDestroyed("guest", strconv.Itoa(other.VMID)) {
			continue
		}
		config, err := c.Client.View.GuestConfig(ctx, c.Kind.Kind, other.Node, other.VMID)
		if err != nil || config.Name() != name {
			continue // The cluster's list may be outdated.
		}
		// The apply creates no duplicate of an unfinished guest.
		if marker, marked := config.Marker(); marked && (!marker.Creating || marker.WasFinished()) {
			f.Namesake = proxmox.NameGuest(c.Kind.Kind, other.VMID, name, other.Node)
			f.AddAttributeWarning(settings.At(c.Kind.NameAttribute), fmt.Sprintf("Another %s has the same name", c.Kind),
				fmt.Sprintf("This plan creates another %s with the name of %s, which this provider created too. That is expected if the new guest replaces it with create_before_destroy, "+
					"or if another resource or workspace manages it. If its state was lost, do not apply: import it into this resource with the id %d.",
					c.Kind, f.Namesake, other.VMID))
			return
		}
	}
}
