package lifecycle

import (
	"context"
	"fmt"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// SetHA has the HA manager manage a guest. build is given what is configured for that, nil
// where HA does not know the guest, and says what to change; it is asked anew after a lost
// answer. HA then starts or stops the guest as its state says: that is waited for, and
// the guest's power returned.
func SetHA(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, build func(has map[string]string) (proxmox.ConfigUpdate, error), o PowerOptions) (PowerState, error) {
	_, err := perform(ctx, c, guest, nil, func(own *proxmox.Owned) error {
		status, err := c.HA.Status(ctx)
		if err != nil {
			return err
		}
		has := status.Services[proxmox.HASID(guest.GuestKind(), guest.VMID)].Settings()
		update, err := build(has)
		switch {
		case err != nil:
			return err
		case has == nil:
			return c.HA.Add(ctx, own, update)
		case empty(update):
			return nil
		}
		return c.HA.Change(ctx, own, update)
	})
	if err != nil {
		return "", err
	}
	return settleHA(ctx, c, guest, o)
}

// settleHA waits until a guest has the power that HA is asked for.
func settleHA(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, o PowerOptions) (PowerState, error) {
	status, err := c.HA.Status(ctx)
	if err != nil {
		return "", err
	}
	want := PowerStopped
	switch resource := status.Services[proxmox.HASID(guest.GuestKind(), guest.VMID)]; {
	case resource.WantsUp():
		want = PowerRunning
	case resource.Requested != proxmox.HAStopped && resource.Requested != proxmox.HADisabled:
		return "", nil // HA leaves it alone.
	}
	return want, awaitHAPower(ctx, c, guest, want, o)
}

// ReleaseHA takes a guest out of HA, and waits until the manager has forgotten it. The guest
// goes on as it is. One that HA does not know is left alone.
func ReleaseHA(ctx context.Context, c *proxmox.Client, guest proxmox.Guest) error {
	return releaseHA(ctx, c, guest, c.HA.Remove)
}

// SuspendHA is [ReleaseHA] for a guest that comes back under HA with the same id: its HA
// rules stay.
func SuspendHA(ctx context.Context, c *proxmox.Client, guest proxmox.Guest) error {
	err := releaseHA(ctx, c, guest, c.HA.RemoveKeepingRules)
	if len(apierrors.UnknownParams(err)) > 0 {
		return ReleaseHA(ctx, c, guest) // This PVE removes nothing from rules, or has none.
	}
	return err
}

func releaseHA(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, remove func(context.Context, *proxmox.Owned) error) error {
	service := func() (proxmox.HAResource, bool, error) {
		status, err := c.HA.Status(ctx)
		found, listed := status.Services[proxmox.HASID(guest.GuestKind(), guest.VMID)]
		return found, listed, err
	}
	_, err := perform(ctx, c, guest, nil, func(own *proxmox.Owned) error {
		if found, _, err := service(); err != nil || found.Settings() == nil {
			return err
		}
		return remove(ctx, own)
	})
	if err != nil {
		return fmt.Errorf("take it out of HA: %w", err)
	}
	look := func() (haProgress, error) {
		if _, listed, err := service(); err != nil || listed {
			return haWaiting, err
		}
		return haDone, nil
	}
	// A manager that does not run does nothing with the guest either: what is not
	// configured any more no agent starts or stops.
	return untilHA(ctx, c, proxmox.HAPatience, look, nil)
}
