package proxmox

import (
	"context"
	"fmt"
	"net/http"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/wire"
)

// maxFindAttempts limits the attempts to find a guest that keeps moving between nodes.
const maxFindAttempts = 4

// Observe reads a guest on whichever node it is, bypassing the cache, and determines its ownership. An
// error means that nothing is known. If no node has quorum, neither the guest's state nor its
// absence can be established.
func (g *Gate) Observe(ctx context.Context, guest Guest) (Observation, error) {
	changes := g.c.View.changesOf(guest.VMID)
	s, err := g.find(ctx, guest)
	mayBeOtherGuest := s.ownership == Unmanaged || s.ownership == Unreadable
	if err == nil && mayBeOtherGuest && !g.c.wire.LastReadHadQuorum(ctx) {
		// A node without quorum may list a different guest under the VMID, or none.
		_, err = g.c.FindToChange(ctx, func(ctx context.Context) (there bool, err error) {
			s, err = g.find(ctx, guest)
			return s.config != nil && (s.ownership != Unmanaged || guest.UID == ""), err // Without a UID, any guest is the one that is meant.
		})
	}
	if apierrors.IsNoQuorum(err) {
		return Observation{ownership: Unreachable, node: guest.Node, detail: err.Error(), noQuorum: err}, nil
	}
	s.read, s.changes = g.c.Clock.Now(), changes
	lost := s.ownership == Gone || (s.ownership == Unmanaged && guest.UID != "")
	needsProof := lost || (s.config != nil && wire.NeedOf(ctx) != wire.NeedsNothing)
	if err != nil || !needsProof {
		return s, err
	}
	if doubt, err := g.c.crossCheck(ctx, guest, s.node); err != nil || doubt != "" {
		return Observation{ownership: Unreachable, node: guest.Node, detail: doubt}, err
	}
	return s, nil
}

func (g *Gate) find(ctx context.Context, guest Guest) (Observation, error) {
	node := guest.Node
	var missed error
	for round := range maxFindAttempts {
		if node != "" {
			config, err := g.c.Guests(guest.GuestKind()).Pending(ctx, node, guest.VMID)
			if err == nil {
				g.c.View.rememberPlace(config)
				return classify(guest, config), nil
			}
			mayBeMissing := hasKnownCause(err) || apierrors.HasStatus(err, http.StatusInternalServerError)
			if apierrors.IsBalanced(err) || !mayBeMissing {
				return Observation{}, err
			}
			missed = err
		}
		s, next, err := g.locate(ctx, guest, node, missed)
		if err != nil || s.ownership != 0 {
			return s, err
		}
		if next == node {
			if err := g.c.wire.Backoff(ctx, round); err != nil {
				return Observation{}, err
			}
		}
		node = next
	}
	return Observation{}, fmt.Errorf("cannot locate %s because it keeps moving between nodes: %w", NameGuest(guest.GuestKind(), guest.VMID, "", node), missed)
}

// hasKnownCause reports whether a failed read says that the guest is missing, hidden or out of reach. Any other internal
// error may be a missing configuration in other words.
func hasKnownCause(err error) bool {
	return apierrors.IsNotFound(err) || apierrors.IsPermission(err) || apierrors.IsUnavailable(err)
}

// locate locates a guest that could not be read on node. missed is the error of that read, or nil if
// none was attempted. It returns either a conclusive observation or the node to try next.
//
// /cluster/resources has a guest's current node (only the name and status lag), but omits guests
// that the token cannot read, so absence must be proven another way. Privileges granted through a
// pool end with the guest's membership, so reading a manually deleted guest returns 403.
func (g *Gate) locate(ctx context.Context, guest Guest, node string, missed error) (Observation, string, error) {
	resource, listed, err := g.listed(ctx, guest.VMID)
	if err != nil {
		return Observation{}, "", err
	}
	if listed && resource.Type != string(guest.GuestKind()) {
		return Observation{ownership: Unmanaged, node: resource.Node, detail: "the VMID now belongs to a " + guestconfig.Kind(resource.Type).String()}, "", nil
	}
	if listed && (resource.Node != node || missed == nil) {
		return Observation{}, resource.Node, nil
	}
	isUnexplained := missed != nil && !hasKnownCause(missed)
	if listed && isUnexplained {
		return Observation{}, "", missed
	}
	silent := Observation{ownership: Unreachable, node: node, detail: textOf(missed), nodeRemoved: apierrors.IsNodeRemoved(missed)}
	if listed && apierrors.IsUnavailable(missed) {
		return silent, "", nil
	}
	free, err := g.c.Cluster.VMIDFree(ctx, guest.VMID)
	switch {
	case err != nil:
		return Observation{}, "", err
	case free:
		return Observation{ownership: Gone}, "", nil
	case isUnexplained:
		return Observation{}, "", missed
	case listed && apierrors.IsNotFound(missed):
		return Observation{}, node, nil
	case apierrors.IsUnavailable(missed):
		return silent, "", nil
	default:
		return Observation{ownership: Unreadable, detail: textOf(missed)}, "", nil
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
