package fencing

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Unfence undoes a fence. It starts the guests that were running, which also resets their requested
// HA state to started, and brings the links up. Before a start, it waits until the node is online
// and quorate, or the context ends. It never stops anything. Guests that no longer exist or have
// left a fenced node are not restored, and are described in left.
func Unfence(ctx context.Context, c *proxmox.Client, f Request, before Before) (left []string, err error) {
	f = f.withSerialProgress()
	if before.IsEmpty() {
		return nil, nil
	}
	if f.Action.IsNodeAction() && c.View.IsRemoved(ctx, f.Node) {
		return []string{"node " + f.Node + " was removed from the cluster"}, nil
	}
	if f.Action.IsNodeAction() {
		return unfenceNode(ctx, c, f, before)
	}
	permit, err := permitUnfence(ctx, c, f, before)
	if isGone(err) {
		return []string{err.Error()}, nil
	}
	if err != nil {
		return nil, err
	}
	return nil, unfenceGuest(ctx, c, f, permit, before)
}

func unfenceGuest(ctx context.Context, c *proxmox.Client, f Request, permit proxmox.PowerPermission, before Before) error {
	if f.Action == LinkDown {
		return linksUp(ctx, c, f, permit, before.LinksUp)
	}
	if len(before.Guests) == 0 {
		return nil
	}
	if err := awaitNode(ctx, c, f, permit.Config().Node); err != nil {
		return err
	}
	f.report("starting VM %d on %s", f.VMID, permit.Config().Node)
	return startAgain(ctx, c, guestconfig.KindVM, func(ctx context.Context) (proxmox.PowerPermission, string, error) {
		permit, err := permitUnfence(ctx, c, f, before)
		if err != nil {
			return nil, "", err
		}
		return permit, permit.Config().Node, nil
	}, f.VMID)
}

// permitUnfence calls [proxmox.Gate.Power]. For a start, it retries while the VM's node does not
// respond, because the node may come back or HA may recover the VM elsewhere.
func permitUnfence(ctx context.Context, c *proxmox.Client, f Request, before Before) (proxmox.PowerPermission, error) {
	starts := f.Action == Stop && len(before.Guests) > 0
	for {
		permit, err := c.Gate.Power(ctx, f.guest(), f.Foreign)
		if refusal, ok := errors.AsType[*proxmox.OwnershipError](err); ok && c.View.IsRemoved(ctx, refusal.Node) {
			refusal.NodeRemoved = true
			return nil, err
		}
		isNodeUnreachable := apierrors.IsUnavailable(err) || proxmox.HasOwnership(err, proxmox.Unreachable)
		if !starts || !isNodeUnreachable {
			return permit, err
		}
		f.report("waiting for the node of VM %d to respond", f.VMID)
		if stopped := c.Clock.Sleep(ctx, fencePoll); stopped != nil {
			return permit, fmt.Errorf("%w: %w", stopped, err)
		}
	}
}

// linksUp brings up those of the devices that still exist.
func linksUp(ctx context.Context, c *proxmox.Client, f Request, permit proxmox.PowerPermission, slots []string) error {
	nics := permit.Config().NICs()
	slots = slices.DeleteFunc(slices.Clone(slots), func(slot string) bool {
		_, there := nics[slot]
		return !there
	})
	if len(slots) == 0 {
		return nil
	}
	f.report("bringing up links %v of VM %d", slots, f.VMID)
	return setLinks(ctx, c, f, permit, slots, false)
}

// awaitNode waits until a node is online and the cluster is quorate. If the token cannot read that
// (Sys.Audit on /), it returns at once and leaves it to the start to fail.
func awaitNode(ctx context.Context, c *proxmox.Client, f Request, node string) error {
	for {
		status, err := c.Cluster.Status(ctx)
		switch {
		case apierrors.IsPermission(err):
			return nil
		case err != nil && !apierrors.IsUnavailable(err):
			return err
		case err == nil && status.Quorate && online(status, node):
			return nil
		}
		f.report("waiting for node %s to be online and quorate", node)
		if stopped := c.Clock.Sleep(ctx, fencePoll); stopped != nil {
			return fmt.Errorf("node %s is not online, or has no quorum: %w", node, stopped)
		}
	}
}

func online(s proxmox.ClusterStatus, node string) bool {
	return slices.ContainsFunc(s.Nodes, func(n proxmox.ClusterNode) bool { return n.Name == node && n.Online })
}

// startAgain starts a guest and waits until it is running. For an HA-managed guest the start is
// only a request, which is repeated if the manager takes too long, because an earlier stop request
// may have overridden it.
func startAgain(ctx context.Context, c *proxmox.Client, kind guestconfig.Kind, permit func(context.Context) (proxmox.PowerPermission, string, error), vmid int) error {
	if err := c.Tasks.AwaitCleanup(ctx, vmid); err != nil {
		return err
	}
	return c.Retry(ctx, func() (again bool, _ error) {
		for {
			p, node, err := permit(ctx)
			if err != nil {
				return false, err
			}
			running, err := startOnce(ctx, c, kind, p, node, vmid)
			if running || err != nil {
				isTemporary := apierrors.CanRetryChange(err) || apierrors.IsNoQuorum(err) || apierrors.IsUnavailable(err)
				return isTemporary, err
			}
		}
	})
}

// startOnce requests a start and waits a limited time for it.
func startOnce(ctx context.Context, c *proxmox.Client, kind guestconfig.Kind, p proxmox.PowerPermission, node string, vmid int) (running bool, err error) {
	upid, err := c.Guests(kind).Start(ctx, p)
	if err == nil {
		_, err = c.Tasks.Wait(ctx, upid, proxmox.WaitOptions{})
	}
	switch {
	case apierrors.IsRunning(err):
		if status, err := c.Status(ctx, kind, node, vmid); err != nil || status.HasStarted() {
			return err == nil, err
		}
	case err != nil:
		return false, err
	}
	return awaitStarted(ctx, c, kind, node, vmid)
}

// awaitStarted waits a limited time for a started guest to run. An HA-managed guest that is running
// right away may still be stopped by an earlier request to the manager, so it must keep running for
// haSettleTime.
func awaitStarted(ctx context.Context, c *proxmox.Client, kind guestconfig.Kind, node string, vmid int) (running bool, err error) {
	asked, steady := c.Clock.Now(), true
	for {
		status, err := c.Guests(kind).Status(ctx, node, vmid)
		if apierrors.IsNotFound(err) { // HA tries another node.
			return false, nil
		}
		if err != nil {
			return false, err
		}
		passed := c.Clock.Now().Sub(asked)
		doubtful := steady && bool(status.HA.Managed)
		switch {
		case status.HasStarted() && !doubtful:
			return true, nil
		case status.HasStarted() && passed > haSettleTime:
			return status.HA.State == proxmox.HAStarted, nil
		case passed > proxmox.HARetryInterval:
			return false, nil
		}
		steady = status.HasStarted()
		if stopped := c.Clock.Sleep(ctx, fencePoll); stopped != nil {
			return false, fmt.Errorf("%s was started, but is not running yet: %w", proxmox.NameGuest(kind, vmid, "", node), stopped)
		}
	}
}

func isGone(err error) bool { return proxmox.HasOwnership(err, proxmox.Gone) }
