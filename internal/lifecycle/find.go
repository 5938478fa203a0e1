package lifecycle

import (
	"context"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Find finds a managed VM or container by VMID. uid is the UID that its ownership marker must have, or "" to accept
// any.
func Find(ctx context.Context, c *proxmox.Client, vmid int, uid string) (proxmox.Guest, error) {
	guest, _, err := observeMarked(ctx, c, vmid, uid)
	return guest, err
}

// FindOwned is [Find] for a caller whose first change follows at once. It also returns the permission for that.
func FindOwned(ctx context.Context, c *proxmox.Client, vmid int, uid string) (proxmox.Guest, *proxmox.Owned, error) {
	guest, seen, err := observeMarked(ctx, c, vmid, uid)
	if err != nil {
		return guest, nil, err
	}
	own, err := c.Gate.Grant(ctx, guest, seen)
	return guest, own, err
}

// FindForPlan is [Find] that shares its read with the run's refreshes and checks. The guest may have moved or been
// replaced since, which the gate notices before a change.
func FindForPlan(ctx context.Context, c *proxmox.Client, vmid int, uid string) (proxmox.Guest, error) {
	if config, isFound, _ := FindCached(ctx, c, vmid, uid); isFound { // Find reports any error.
		return proxmox.GuestOf(config), nil
	}
	return Find(ctx, c, vmid, uid)
}

// FindCached returns the PVE configuration of a managed guest as the run has cached it, which is enough for a plan.
// If the result isFound is false, only [Find] can tell whether the guest exists.
func FindCached(ctx context.Context, c *proxmox.Client, vmid int, uid string) (_ *guestconfig.Config, isFound bool, _ error) {
	seen, isSeen, err := c.View.Place(ctx, vmid)
	if !isSeen || !c.VMIDRange().Contains(vmid) {
		return nil, false, err
	}
	config, err := c.View.GuestConfig(ctx, seen.Kind, seen.Node, vmid)
	if err != nil {
		return nil, false, err
	}
	marker, isMarked := config.Marker()
	return config, isMarked && (uid == "" || uid == marker.UID), nil
}

// observeMarked is [Find], and also returns what the gate has read.
func observeMarked(ctx context.Context, c *proxmox.Client, vmid int, uid string) (proxmox.Guest, proxmox.Observation, error) {
	if last, isSeen := c.View.LastSeen(vmid); isSeen {
		// What seems unmanaged may be a successor of the other kind.
		if guest, seen, err := findMarked(ctx, c, last.Kind, vmid, uid); !proxmox.HasOwnership(err, proxmox.Unmanaged) {
			return guest, seen, err
		}
	}
	kind := guestconfig.KindVM
	_, err := c.FindWithQuorum(ctx, func(ctx context.Context) (bool, error) {
		listed, there, err := c.View.Guest(ctx, vmid)
		if there {
			kind = guestconfig.Kind(listed.Type)
		}
		return there, err
	})
	if err != nil {
		return proxmox.Guest{}, proxmox.Observation{}, err
	}
	return findMarked(ctx, c, kind, vmid, uid)
}

// findMarked returns the managed guest with a VMID. Unless uid is "", it returns an error if the guest's ownership
// marker has a different UID.
func findMarked(ctx context.Context, c *proxmox.Client, kind guestconfig.Kind, vmid int, uid string) (proxmox.Guest, proxmox.Observation, error) {
	guest, seen, err := c.Gate.Identify(ctx, proxmox.Guest{Kind: kind, VMID: vmid, UID: uid})
	if err != nil || uid == "" || uid == guest.UID {
		return guest, seen, err
	}
	return proxmox.Guest{}, proxmox.Observation{}, &proxmox.OwnershipError{
		Ownership: proxmox.Unmanaged, Kind: kind, VMID: vmid, Node: guest.Node, UID: uid,
		Detail: "its description has the ownership marker of a different guest, uid " + guest.UID,
	}
}
