package fencing

import (
	"context"
	"slices"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// nodeGuest is a guest from its node's list, with the operation that is running on it.
type nodeGuest struct {
	proxmox.GuestStatus

	kind     guestconfig.Kind
	activity proxmox.Activity
}

func (g nodeGuest) String() string { return proxmox.NameGuest(g.kind, g.VMID, g.Name, "") }

// nodeGuests lists the guests of a node, uncached and without templates.
func nodeGuests(ctx context.Context, c *proxmox.Client, node string) ([]nodeGuest, error) {
	operations, err := c.Operations(ctx, node)
	if err != nil {
		return nil, err
	}
	var all []nodeGuest
	for _, kind := range []guestconfig.Kind{guestconfig.KindVM, guestconfig.KindContainer} {
		guests, err := c.Guests(kind).List(ctx, node)
		if err != nil {
			return nil, err
		}
		for _, guest := range slices.DeleteFunc(guests, func(g proxmox.GuestStatus) bool { return bool(g.Template) }) {
			a, err := c.ActivityOf(ctx, proxmox.Guest{Kind: kind, VMID: guest.VMID, Node: node}, guest, operations)
			if apierrors.IsNotFound(err) {
				continue // It has left the node.
			}
			if err != nil {
				return nil, err
			}
			all = append(all, nodeGuest{a.Status, kind, a})
		}
	}
	return all, nil
}

// activityOf reads a VM's activity. With byLock, tasks are listed only if the VM is locked. That is
// enough for a refresh: unlike a container, a VM is running again before its backup unlocks it.
func activityOf(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, byLock bool) (proxmox.Activity, error) {
	if !byLock {
		return c.Activity(ctx, guest)
	}
	status, err := c.VMs.Status(ctx, guest.Node, guest.VMID)
	if err != nil {
		return proxmox.Activity{}, err
	}
	return c.ActivityOf(ctx, guest, status, nil)
}

// mayStart reports whether an operation will or may start a stopped guest.
func mayStart(a proxmox.Activity) bool { return !a.Status.IsUp() && !a.Steady() }

// shouldAwait reports whether to wait for an operation that may start the guest. A lock without a
// visible task may never be released.
func shouldAwait(a proxmox.Activity) bool { return mayStart(a) && !a.Task.IsZero() }

// recordOperation records an operation that may start a guest.
func (p *Proof) recordOperation(a proxmox.Activity) {
	if mayStart(a) {
		p.check(CheckLock, false, Transient, "%s", a)
	}
}

// awaitOperations waits until no operation is about to start a guest of the node, and lists the
// guests. This way, a fence that cannot be verified in time stops nothing. A lapsed one does not wait.
func (n *nodeFence) awaitOperations(ctx context.Context) ([]nodeGuest, error) {
	var awaited proxmox.Activity
	for {
		guests, err := nodeGuests(ctx, n.c, n.f.Node)
		switch i := slices.IndexFunc(guests, func(g nodeGuest) bool { return shouldAwait(g.activity) }); {
		case err != nil && (awaited.Operation == "" || ctx.Err() == nil):
			return nil, rejectWithCause(CheckVisible, err, "the guests of node %s cannot be listed", n.f.Node)
		case err != nil:
		case i < 0, n.f.Lapsed:
			return guests, nil
		case guests[i].VMID != awaited.Guest.VMID:
			awaited = guests[i].activity
			n.f.report("waiting: %s", awaited)
		}
		if err := n.c.Clock.Sleep(ctx, fencePoll); err != nil {
			return nil, rejectWithCause(CheckLock, err, "timed out waiting for an operation to end (%s)", awaited)
		}
	}
}

// isBackedUpStopped reports whether a VM is locked by a backup, but is stopped and will stay
// stopped.
func isBackedUpStopped(a proxmox.Activity) bool {
	return a.Operation == proxmox.OperationBackup && a.Power == proxmox.StatusStopped
}
