package fencing

import (
	"context"
	"fmt"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/gueststate"
)

const msgOnBoot = "these guests have onboot enabled and will start again when node %s boots: %s"

// checkGuests rejects guests that cannot be stopped and, for a durable fence, guests that would not
// stay stopped. A lapsed fence skips the former instead.
func (n *nodeFence) checkGuests(ctx context.Context, guests []nodeGuest, ha proxmox.HAStatus) error {
	for _, g := range guests {
		found := gueststate.Found{Kind: g.kind, VMID: g.VMID, Node: n.f.Node, IsUp: g.IsUp()}
		if g.IsUp() {
			found.Lock = g.Lock
		}
		service := ha.Services[proxmox.HASID(g.kind, g.VMID)]
		needsHA := g.IsUp() || !service.KeepsDown()
		if needsHA && service.Settings() != nil && service.Requested != proxmox.HAIgnored {
			found.HA, found.Disarm = service.State, ha.DisarmMode
		}
		check, obstacle := obstacleIn(found, gueststate.Fence)
		if check == "" && n.f.checksDurabilityFirst() && mayStart(g.activity) {
			check, obstacle = CheckLock, fmt.Sprintf("require_durable is set, but %s", g.activity)
		}
		startsOnceArmed := ha.DisarmMode == gueststate.DisarmIgnore && service.WantsUp()
		if check == "" && n.f.checksDurabilityFirst() && startsOnceArmed {
			check, obstacle = CheckHA, fmt.Sprintf(msgStartsOnceArmed, g)
		}
		if check == "" {
			continue
		}
		if !n.f.Lapsed {
			return reject(check, "%s", obstacle)
		}
		n.skipped[g.VMID] = obstacle
	}
	if !n.f.checksDurabilityFirst() {
		return nil
	}
	onBoot, err := onBoot(ctx, n.c, n.f.Node, guests)
	if err != nil {
		return rejectWithCause(CheckOnBoot, err, "the onboot settings of the guests on node %s cannot be read", n.f.Node)
	}
	if len(onBoot) > 0 {
		return reject(CheckOnBoot, "require_durable is set, but these guests have onboot enabled and would start again when node %s boots: %s. "+
			onBootRemedy+", or remove require_durable", n.f.Node, names(onBoot))
	}
	return nil
}

// bootingGuests is [onBoot] for all guests of a node.
func bootingGuests(ctx context.Context, c *proxmox.Client, node string) ([]nodeGuest, error) {
	guests, err := nodeGuests(ctx, c, node)
	if err != nil {
		return nil, err
	}
	return onBoot(ctx, c, node, guests)
}

// onBoot returns the guests that start when their node boots. It reads each guest's configuration.
func onBoot(ctx context.Context, c *proxmox.Client, node string, guests []nodeGuest) ([]nodeGuest, error) {
	found := make([]bool, len(guests))
	err := forEachGuest(ctx, guests, c.Limits().Requests, func(ctx context.Context, i int, g nodeGuest) error {
		config, err := c.Guests(g.kind).Pending(ctx, node, g.VMID)
		if apierrors.IsNotFound(err) {
			return nil // It has left the node.
		}
		if err == nil {
			found[i] = startsOnBoot(config)
		}
		return err
	})
	var all []nodeGuest
	for i, g := range guests {
		if found[i] {
			all = append(all, g)
		}
	}
	return all, err
}
