package proxmox

import (
	"context"
	"fmt"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/wire"
)

// lookRounds limits the attempts to find a guest that keeps moving between nodes.
const lookRounds = 4

// Look reads a guest on whichever node it is, bypassing the cache, and determines its ownership. An
// error means that nothing is known. If no node has quorum, neither the guest's state nor its
// absence can be established.
func (g *Gate) Look(ctx context.Context, guest Guest) (Sight, error) {
	s, err := g.find(ctx, guest)
	if err == nil && (s.ownership == Stranger || s.ownership == Unreadable) && !g.c.wire.AnswersWithQuorum(ctx) {
		// A node without quorum may list a different guest under the VMID, or none.
		s, err = g.find(g.c.Proving(ctx), guest)
	}
	if apierrors.IsNoQuorum(err) {
		return Sight{ownership: Unreachable, node: guest.Node, detail: err.Error()}, nil
	}
	s.read = g.c.Clock.Now()
	lost := s.ownership == Gone || s.ownership == Stranger && guest.UID != ""
	if proves := lost || s.config != nil && wire.IsProving(ctx); err != nil || !proves {
		return s, err
	}
	if doubt, err := g.c.crossCheck(ctx, guest, s.node); err != nil || doubt != "" {
		return Sight{ownership: Unreachable, node: guest.Node, detail: doubt}, err
	}
	return s, nil
}

func (g *Gate) find(ctx context.Context, guest Guest) (Sight, error) {
	node := guest.Node
	var missed error
	for round := range lookRounds {
		if node != "" {
			config, err := g.c.Guests(guest.GuestKind()).Pending(ctx, node, guest.VMID)
			if err == nil {
				return judge(guest, config), nil
			}
			if !apierrors.IsNotFound(err) && !apierrors.IsPermission(err) && !apierrors.IsUnavailable(err) {
				return Sight{}, err
			}
			missed = err
		}
		s, next, err := g.place(ctx, guest, node, missed)
		if err != nil || s.ownership != 0 {
			return s, err
		}
		if next == node {
			if err := g.c.wire.Backoff(ctx, round); err != nil {
				return Sight{}, err
			}
		}
		node = next
	}
	return Sight{}, fmt.Errorf("cannot locate %s because it keeps moving between nodes: %w", NameGuest(guest.GuestKind(), guest.VMID, "", node), missed)
}

// place locates a guest that could not be read on node. missed is the error of that read, or nil if
// none was attempted. It returns either a conclusive observation or the node to try next.
//
// /cluster/resources has a guest's current node (only the name and status lag), but omits guests
// that the token cannot read, so absence must be proven another way. Privileges granted through a
// pool end with the guest's membership, so reading a manually deleted guest returns 403.
func (g *Gate) place(ctx context.Context, guest Guest, node string, missed error) (Sight, string, error) {
	resource, listed, err := g.listed(ctx, guest.VMID)
	if err != nil {
		return Sight{}, "", err
	}
	if listed && resource.Type != string(guest.GuestKind()) {
		return Sight{ownership: Stranger, node: resource.Node, detail: "the VMID now belongs to a " + guestconfig.Kind(resource.Type).String()}, "", nil
	}
	if listed && (resource.Node != node || missed == nil) {
		return Sight{}, resource.Node, nil
	}
	silent := Sight{ownership: Unreachable, node: node, detail: textOf(missed)}
	if listed && apierrors.IsUnavailable(missed) {
		return silent, "", nil
	}
	free, err := g.c.Cluster.VMIDFree(ctx, guest.VMID)
	switch {
	case err != nil:
		return Sight{}, "", err
	case free:
		return Sight{ownership: Gone}, "", nil
	case listed && apierrors.IsNotFound(missed):
		return Sight{}, node, nil
	case apierrors.IsUnavailable(missed):
		return silent, "", nil
	default:
		return Sight{ownership: Unreadable, detail: textOf(missed)}, "", nil
	}
}

func textOf(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

func (g *Gate) listed(ctx context.Context, vmid int) (Resource, bool, error) {
	resources, err := g.c.Cluster.Resources(ctx, "vm")
	if err != nil {
		return Resource{}, false, err
	}
	for _, r := range resources {
		if r.VMID == vmid {
			return r, true, nil
		}
	}
	return Resource{}, false, nil
}
