package fencing

import (
	"context"
	"slices"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
)

// partialCheckTimeout limits the check of what a failed fence has stopped.
const partialCheckTimeout = 30 * time.Second

// newPartialError adds what has been stopped so far to a fence's error. It checks even if the context has
// ended, which may be why the fence failed.
func newPartialError(ctx context.Context, c *proxmox.Client, f Request, before Before, err error) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), partialCheckTimeout)
	defer cancel()
	e := &PartialError{Err: err}
	e.Stopped, e.ReadErr = stoppedSoFar(ctx, c, f, before)
	return e
}

// stoppedSoFar lists the guests or links that a fence has stopped or taken down so far.
func stoppedSoFar(ctx context.Context, c *proxmox.Client, f Request, before Before) ([]string, error) {
	if f.Action.IsNodeAction() {
		return stoppedGuests(ctx, c, f, before)
	}
	if f.Lapsed { // It has followed the VM to wherever that is.
		if s, err := c.Gate.Observe(ctx, f.guest()); err == nil && s.Config() != nil {
			f.Node = s.Config().Node
		}
	}
	if f.Action == LinkDown {
		return downedLinks(ctx, c, f, before)
	}
	status, err := c.VMs.Status(ctx, f.Node, f.VMID)
	if err != nil || status.IsUp() {
		return nil, err
	}
	return []string{f.guest().String()}, nil
}

func stoppedGuests(ctx context.Context, c *proxmox.Client, f Request, before Before) (taken []string, err error) {
	guests, err := nodeGuests(ctx, c, f.Node)
	for _, g := range guests {
		ran := slices.ContainsFunc(before.Guests, func(b Guest) bool { return b.VMID == g.VMID && b.Kind == g.kind })
		if ran && !g.IsUp() {
			taken = append(taken, g.String())
		}
	}
	return taken, err
}

func downedLinks(ctx context.Context, c *proxmox.Client, f Request, before Before) (taken []string, err error) {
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

// reportHAGuests reports the guests whose requested HA state is started. The manager is asked to stop
// them, and keeps them stopped.
func (f Request) reportHAGuests(before Before) {
	for _, g := range before.WantedByHA() {
		f.report("%s has the requested HA state started; asking HA to stop it", g)
	}
}
