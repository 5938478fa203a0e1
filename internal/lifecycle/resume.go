package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// ResumeClone continues a clone after [CreateClone] was interrupted. It waits for the task, if known, and for PVE to
// finish with the guest, then verifies the ownership marker. If the clone has failed in the meantime, it returns the
// task's error or an [*proxmox.OwnershipError] with Gone, and Created.Guest is empty. If it is interrupted again, it
// returns an [*apierrors.InterruptedError] and the guest.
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
		// Only a failed task matters. If PVE no longer knows the task, the guest shows the result.
		failed, _ = errors.AsType[*apierrors.TaskError](err)
		warnings = warningsOf(result)
	}
	s, err := AwaitSettled(ctx, c, guest, node)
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
		return left, fmt.Errorf("creation of %s failed: %w", proxmox.NameGuest(guest.GuestKind(), guest.VMID, "", node), failed)
	}
	if s.Ownership().Owned() && isLockedByCreation(s.Config()) {
		return left, &proxmox.LockedError{Kind: guest.GuestKind(), VMID: guest.VMID, Node: s.Node(), Lock: s.Config().Lock()}
	}
	own, err := c.Gate.Grant(ctx, guest, s)
	if err != nil {
		return left, err
	}
	return newCreated(guest, own, warnings), nil
}

// isLockedByCreation reports whether an unfinished guest has a lock that its creation may have left. Any other lock,
// such as that of a move by HA, is left to the next change.
func isLockedByCreation(config *guestconfig.Config) bool {
	marker, _ := config.Marker()
	return config.Lock() != "" && !marker.IsReopened()
}

// AwaitSettled polls a guest until PVE has finished creating it, moving it to its node, or destroying it. node is
// where that task would run. If no such task is running, the guest is returned as it was observed, even if it is
// locked.
func AwaitSettled(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, node string) (proxmox.Observation, error) {
	idle := false
	for {
		s, err := c.Gate.Observe(ctx, guest)
		if err != nil || !IsUnsettled(s) {
			return s, err
		}
		if s.Node() != "" {
			node = s.Node()
		}
		running, err := c.IDs.IsBusy(ctx, node, guest.VMID)
		if err != nil {
			return proxmox.Observation{}, err
		}
		// The task may have ended between the two reads, so check once more to be sure.
		if !running && idle {
			return s, nil
		}
		idle = !running
		if err := c.Clock.Sleep(ctx, pollInterval); err != nil {
			return proxmox.Observation{}, err
		}
	}
}

// AwaitUnlistedCreations waits for the tasks of other processes that create a guest on a node which the token cannot see
// yet. PVE adds a guest to its pool last.
func AwaitUnlistedCreations(ctx context.Context, c *proxmox.Client, node string, kind guestconfig.Kind) error {
	for {
		scan, err := c.IDs.Scan(ctx, node, kind)
		isUnlisted := func(vmid int) bool {
			_, isListed := scan.Guest(vmid)
			return !isListed
		}
		if err != nil || !slices.ContainsFunc(slices.Collect(maps.Keys(scan.Cloning)), isUnlisted) {
			return err
		}
		if err := c.Clock.Sleep(ctx, pollInterval); err != nil {
			return err
		}
	}
}

// IsUnsettled reports whether a guest looks as if a task were still creating, moving or destroying it. That includes
// an unreadable guest, because a token with privileges through a pool can read a clone only once it is done.
func IsUnsettled(s proxmox.Observation) bool {
	if s.Ownership().Owned() {
		return slices.Contains(movingLocks, s.Config().Lock())
	}
	return s.Ownership() == proxmox.Stub || s.Ownership() == proxmox.Unreadable
}
