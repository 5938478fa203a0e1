package lifecycle

import (
	"context"
	"fmt"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// SetHA adds a guest to HA or changes its HA settings. The function build receives the current settings, nil if the
// guest is not in HA, and returns the update; it is called again after a lost response. SetHA then waits for HA to
// start or stop the guest as its requested state demands, and returns that power state.
func SetHA(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, build func(has map[string]string) (proxmox.ConfigUpdate, error), o PowerOptions) (PowerState, error) {
	_, err := Perform(ctx, c, guest, nil, func(own *proxmox.Owned) error {
		status, err := c.HA.FullStatus(ctx)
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
		case IsEmptyUpdate(update):
			return nil
		}
		return c.HA.Change(ctx, own, update)
	})
	if err != nil {
		return "", err
	}
	return awaitRequestedState(ctx, c, guest, o)
}

// ClearHAError takes a guest out of HA's error state, in which HA rejects every start. It does so by disabling the HA
// resource, so the guest is stopped afterwards. It does nothing if the guest is in any other HA state.
func ClearHAError(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, o PowerOptions) error {
	status, _, err := statusAnywhere(ctx, c, guest)
	if err != nil || status.HA.State != proxmox.HAError {
		return err
	}
	_, err = SetHA(ctx, c, guest, func(map[string]string) (proxmox.ConfigUpdate, error) {
		return proxmox.ConfigUpdate{Set: map[string]string{"state": proxmox.HADisabled}}, nil
	}, o)
	if apierrors.IsPermission(err) {
		return fmt.Errorf("the token cannot clear HA's error state, which needs Sys.Console on /. "+
			"Run `ha-manager set %s --state disabled` on a node, wait until `ha-manager status` shows that state, and run `ha-manager set %[1]s --state started`",
			proxmox.HASID(guest.GuestKind(), guest.VMID))
	}
	if err != nil {
		return fmt.Errorf("clear the HA error that its failed starts have caused: %w", err)
	}
	return nil
}

// awaitRequestedState waits until a guest is in the state requested from HA, and returns its power state.
func awaitRequestedState(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, o PowerOptions) (PowerState, error) {
	status, err := c.HA.Status(ctx)
	if err != nil {
		return "", err
	}
	want := PowerStopped
	switch resource := status.Services[proxmox.HASID(guest.GuestKind(), guest.VMID)]; {
	case resource.WantsUp():
		want = PowerRunning
	case resource.Requested == proxmox.HADisabled:
		o.clearsHAError = true
	case resource.Requested != proxmox.HAStopped:
		return "", nil // HA does not control its power state.
	}
	return want, awaitHAPower(ctx, c, guest, want, o)
}

// ReleaseHA removes a guest from HA and waits until the manager no longer lists it. The power state
// does not change. It does nothing if the guest is not in HA.
func ReleaseHA(ctx context.Context, c *proxmox.Client, guest proxmox.Guest) error {
	return releaseHA(ctx, c, guest, c.HA.Remove)
}

// SuspendHA is like [ReleaseHA] but keeps the HA rules, for a guest that will return to HA under
// the same VMID.
func SuspendHA(ctx context.Context, c *proxmox.Client, guest proxmox.Guest) error {
	err := releaseHA(ctx, c, guest, c.HA.RemoveKeepingRules)
	if len(apierrors.UnknownParams(err)) > 0 {
		return ReleaseHA(ctx, c, guest) // This PVE version has no rules, or never removes guests from them.
	}
	return err
}

func releaseHA(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, remove func(context.Context, *proxmox.Owned) error) error {
	service := func() (proxmox.HAResource, bool, error) {
		status, err := c.HA.Status(ctx)
		found, listed := status.Services[proxmox.HASID(guest.GuestKind(), guest.VMID)]
		return found, listed, err
	}
	_, err := Perform(ctx, c, guest, nil, func(own *proxmox.Owned) error {
		if found, _, err := service(); err != nil || found.Settings() == nil {
			return err
		}
		return remove(ctx, own)
	})
	if err != nil {
		return fmt.Errorf("cannot remove the guest from HA: %w", err)
	}
	read := func() (haProgress, error) {
		if _, listed, err := service(); err != nil || listed {
			return haWaiting, err
		}
		return haDone, nil
	}
	// A timeout is not an error. If the HA manager is not running, the guest is still safe: no node's HA agent starts
	// or stops a resource that is no longer configured.
	return pollHA(ctx, c, proxmox.HARetryInterval, read, nil)
}
