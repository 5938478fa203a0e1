package proxmox

import (
	"context"
	"errors"
	"fmt"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// SilentGuestError reports that nothing tells a guest's name, or whether it is a template.
type SilentGuestError struct {
	// Guest has what the cluster knows without the node: VMID, kind, node, pool, tags and HA state.
	Guest Resource
	Err   error
}

func (e *SilentGuestError) Error() string {
	return fmt.Sprintf("node %s does not respond, so its %s %d is unknown: %v", e.Guest.Node, guestconfig.Kind(e.Guest.Type), e.Guest.VMID, e.Err)
}

func (e *SilentGuestError) Unwrap() error { return e.Err }

// Current corrects a guest's name and template flag from its node's list. The cluster's list has
// what pvestatd last reported for the VMID: for ten seconds, or longer on a busy node, a new guest
// has no values, or those of the VMID's previous guest. A guest that its node does not list gets an
// empty name. If the node does not respond, its last report holds, and without one the error is a [*SilentGuestError].
func (v *View) Current(ctx context.Context, guest Resource) (KnownGuest, error) {
	reported, isReported := guest.Reported()
	live, err := v.LiveGuests(ctx, guest.Node, guestconfig.Kind(guest.Type))
	switch {
	case err == nil:
		return guest.knownAs(live[guest.VMID].Name, bool(live[guest.VMID].Template)), nil
	case !apierrors.IsUnavailable(err) || ctx.Err() != nil:
		return KnownGuest{}, fmt.Errorf("cannot list the guests of node %s: %w", guest.Node, err)
	case isReported:
		return reported, nil
	default:
		return KnownGuest{}, &SilentGuestError{Guest: guest, Err: err}
	}
}

// Known is like [View.Current], but asks the node only if the cluster's list has no report.
func (v *View) Known(ctx context.Context, guest Resource) (KnownGuest, error) {
	if reported, isKnown := guest.Reported(); isKnown {
		return reported, nil
	}
	return v.Current(ctx, guest)
}

// Search is [View.Current] for a lookup by name or template flag. mayMatch selects by the fields that need no node.
// A guest in unknown may be the one that the caller is looking for.
func (v *View) Search(ctx context.Context, mayMatch func(Resource) bool) (known []KnownGuest, unknown []*SilentGuestError, _ error) {
	guests, err := v.Guests(ctx)
	if err != nil {
		return nil, nil, fmt.Errorf("cannot list the guests: %w", err)
	}
	for _, guest := range guests {
		if !mayMatch(guest) {
			continue
		}
		var silent *SilentGuestError
		switch current, err := v.Current(ctx, guest); {
		case errors.As(err, &silent):
			unknown = append(unknown, silent)
		case err != nil:
			return nil, nil, err
		default:
			known = append(known, current)
		}
	}
	return known, unknown, nil
}
