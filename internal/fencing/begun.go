package fencing

import (
	"context"
	"slices"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
)

// begunTimeout limits the check of what a failed fence has stopped.
const begunTimeout = 30 * time.Second

// begun adds what has been stopped so far to a fence's error. It checks even if the context has
// ended, which may be why the fence failed.
func begun(ctx context.Context, c *proxmox.Client, f Request, before Before, err error) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), begunTimeout)
	defer cancel()
	e := &BegunError{Err: err}
	e.Taken, e.Unread = taken(ctx, c, f, before)
	return e
}

// taken lists the guests or links that a fence has stopped or taken down so far.
func taken(ctx context.Context, c *proxmox.Client, f Request, before Before) ([]string, error) {
	switch {
	case f.Action.OfNode():
		return takenGuests(ctx, c, f, before)
	case f.Action == LinkDown:
		return takenLinks(ctx, c, f, before)
	}
	status, err := c.VMs.Status(ctx, f.Node, f.VMID)
	if err != nil || status.IsUp() {
		return nil, err
	}
	return []string{f.guest().String()}, nil
}

func takenGuests(ctx context.Context, c *proxmox.Client, f Request, before Before) (taken []string, err error) {
	guests, err := nodeGuests(ctx, c, f.Node)
	for _, g := range guests {
		ran := slices.ContainsFunc(before.Guests, func(b Guest) bool { return b.VMID == g.VMID && b.Kind == g.kind })
		if ran && !g.IsUp() {
			taken = append(taken, g.String())
		}
	}
	return taken, err
}

func takenLinks(ctx context.Context, c *proxmox.Client, f Request, before Before) (taken []string, err error) {
	config, err := c.VMs.Pending(ctx, f.Node, f.VMID)
	if err != nil {
		return nil, err
	}
	for slot, nic := range config.NICs() {
		if slices.Contains(before.LinksUp, slot) && nic.LinkDown != nil && *nic.LinkDown {
			taken = append(taken, slot)
		}
	}
	slices.Sort(taken)
	return taken, nil
}

// tellWanted reports the guests whose requested HA state is started. The manager is asked to stop
// them, and keeps them stopped.
func (f Request) tellWanted(before Before) {
	for _, g := range before.WantedByHA() {
		f.tell("%s has the requested HA state started; asking HA to stop it", g)
	}
}
