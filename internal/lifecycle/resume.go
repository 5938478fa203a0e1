package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

// ResumeClone goes on with a clone that [CreateClone] was interrupted in:
// it waits for the task, if that was known, and for PVE to be done with the
// guest, and verifies the marker. A clone that failed meanwhile is an error, of
// the task or an [*proxmox.OwnershipError] that says Gone, and then Created.Guest is
// empty. Interrupted again, it returns an [*apierrors.InterruptedError] and the guest.
func ResumeClone(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, upid codec.UPID) (Created, error) {
	node := guest.Node
	var warnings []string
	var failed *apierrors.TaskError
	if !upid.IsZero() {
		node = upid.Node
		result, err := c.Tasks.Wait(ctx, upid, proxmox.WaitOptions{})
		if ctx.Err() != nil {
			return Created{Guest: guest}, err
		}
		// A task that PVE has forgotten tells nothing; the guest does.
		errors.As(err, &failed)
		warnings = warningsOf(result)
	}
	s, err := settled(ctx, c, guest, node)
	if err != nil && ctx.Err() != nil {
		return Created{Guest: guest}, &apierrors.InterruptedError{UPID: upid, Err: ctx.Err()}
	}
	if err != nil {
		return Created{Guest: guest}, err
	}
	left := Created{Guest: guest}
	if s.Ownership().Lost() {
		left = Created{}
	}
	if failed != nil {
		return left, fmt.Errorf("creation of %s: %w", proxmox.NameGuest(guest.GuestKind(), guest.VMID, "", node), failed)
	}
	if s.Ownership().Owned() && s.Config().Lock() != "" {
		return left, &proxmox.LockedError{Kind: guest.GuestKind(), VMID: guest.VMID, Node: s.Node(), Lock: s.Config().Lock()}
	}
	own, err := c.Gate.Grant(guest, s)
	if err != nil {
		return left, err
	}
	return created(guest, own, warnings), nil
}

// settled looks at a guest until PVE is done with making it, moving it to its node, or
// destroying it. node is where that task runs, if it does. What nobody works on is returned
// as it is.
func settled(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, node string) (proxmox.Sight, error) {
	idle := false
	for {
		s, err := c.Gate.Look(ctx, guest)
		if err != nil || !unsettled(s) {
			return s, err
		}
		if s.Node() != "" {
			node = s.Node()
		}
		running, err := c.IDs.IsBusy(ctx, node, guest.VMID)
		if err != nil {
			return proxmox.Sight{}, err
		}
		// It may have ended between the two looks: only a second one tells.
		if !running && idle {
			return s, nil
		}
		idle = !running
		if err := c.Clock.Sleep(ctx, lookPause); err != nil {
			return proxmox.Sight{}, err
		}
	}
}

// unsettled reports whether a running task would explain what was seen. A
// token with rights through a pool may read a clone only when it is done.
func unsettled(s proxmox.Sight) bool {
	if s.Ownership().Owned() {
		return slices.Contains([]string{"clone", "create", "migrate"}, s.Config().Lock())
	}
	return s.Ownership() == proxmox.Stub || s.Ownership() == proxmox.Unreadable
}
