package guestcheck

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// Namesake warns that a new guest gets the name of one that this provider has created, as happens after
// the loss of a state. It reads only the guests that the cluster lists with that name.
func Namesake(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	name := c.Config.Text(c.Kind.NameAttribute)
	isAdditional := c.Creates() && c.Predecessor == 0 && c.Tainted == 0
	if name == "" || !isAdditional {
		return
	}
	listed, _ := c.Client.View.Inventory(proxmox.IgnoringNewGuests(ctx)) // The apply looks for the name again.
	var silent []string
	for other := range listed.MayBeNamed(name) {
		isNamesake := other.Type == string(c.Kind.Kind) && other.VMID != c.Config.VMID() && c.Data.VMIDRange.Contains(other.VMID)
		if !isNamesake || c.Data.Run().Guest(other.VMID).IsReplaced || c.Data.Run().Guest(other.VMID).IsDestroyed {
			continue
		}
		if !other.IsKnownAs(name) {
			if slices.Contains(listed.OfflineNodes, other.Node) && mayHaveCreated(c, other) {
				silent = append(silent, other.Node)
			}
			continue
		}
		config, err := c.Client.View.GuestConfig(ctx, c.Kind.Kind, other.Node, other.VMID)
		if apierrors.IsUnavailable(err) {
			silent = append(silent, other.Node)
		}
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
	if slices.Sort(silent); len(silent) > 0 {
		f.AddAttributeWarning(settings.At(c.Kind.NameAttribute), fmt.Sprintf("Another %s may have the same name", c.Kind),
			fmt.Sprintf("There is no response from %s, so the plan cannot tell whether this provider has already created a %s named %q there. "+
				"That matters only if a state was lost: in that case, do not apply, and plan again once all nodes respond.",
				strings.Join(slices.Compact(silent), " and "), c.Kind, name))
	}
}

// mayHaveCreated reports whether the same configuration could have led to a guest with another VMID on that guest's node.
func mayHaveCreated(c *guestplan.Change, other proxmox.Resource) bool {
	if c.Config.VMID() != 0 {
		return false
	}
	if allowed := c.Config.AllowedNodes(); len(allowed) > 0 && c.Config.Node() == "" {
		return slices.Contains(allowed, other.Node)
	}
	node := cmp.Or(c.Config.Node(), c.Defaults.Node)
	return node == "" || node == other.Node
}
