package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

// taskHAMigrate is the type of the task that requests a migration from the HA manager. It ends
// before the migration does.
const taskHAMigrate = "hamigrate"

// haPower maps the types of the tasks that request a start or stop from the HA manager to the
// resulting power state. These tasks end before HA acts.
var haPower = map[string]PowerState{"hastart": PowerRunning, "hastop": PowerStopped}

// haPowerTimeout is how long HA may take to start or stop a guest, in addition to the shutdown
// timeout. The manager and the agent each work in 10 s rounds, and a guest with a lot of memory or
// PCI devices starts slowly.
const haPowerTimeout = 3 * time.Minute

// haProgress is HA's progress on a request.
type haProgress int

const (
	haWaiting haProgress = iota
	haActing
	haDone
)

// pollHA polls until HA has completed a request. It returns late if HA is inactive for longer than
// patience. Transient poll errors are retried.
func pollHA(ctx context.Context, c *proxmox.Client, patience time.Duration, read func() (haProgress, error), late error) error {
	since := c.Clock.Now()
	for {
		progress, err := read()
		switch {
		case err != nil && !apierrors.CanKeepPolling(err):
			return err
		case err != nil:
		case progress == haDone:
			return nil
		case progress == haActing:
			since = c.Clock.Now()
		}
		if c.Clock.Now().Sub(since) > patience {
			return late
		}
		if err := c.Clock.Sleep(ctx, pollInterval); err != nil {
			return err
		}
	}
}

// awaitMove waits until HA has migrated a guest, and fails if HA does not accept that in time. A node
// migrates only a few HA guests at a time; the others wait without a lock.
func awaitMove(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, target string) error {
	read := func() (haProgress, error) {
		s, err := c.Gate.Observe(ctx, guest)
		switch {
		case err != nil || s.Config() == nil:
			return haWaiting, err
		case s.Config().Lock() != "":
			return haActing, nil
		case s.Node() == target:
			return haDone, nil
		}
		guest.Node = s.Node()
		return haWaiting, nil
	}
	late := fmt.Errorf("timed out waiting for the HA manager to start migrating %s: check its HA rules, and its node's tasks for a failed migration", guest)
	for {
		if err := pollHA(ctx, c, proxmox.HARetryInterval, read, late); !errors.Is(err, late) {
			return err
		}
		status, err := c.Status(ctx, guest.GuestKind(), guest.Node, guest.VMID)
		if status.HA.State != proxmox.HAMigrate && !apierrors.IsNotFound(err) {
			return late
		}
	}
}

// awaitHA waits until HA has completed the start or stop that a task requested. For any other task
// it returns immediately.
func awaitHA(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, upid codec.UPID, o PowerOptions) error {
	want, asked := haPower[upid.Type]
	if !asked {
		return nil
	}
	return awaitHAPower(ctx, c, guest, want, o)
}

// awaitHAPower waits until HA has started or stopped a guest on any node. It fails if HA reports an
// error or takes too long.
func awaitHAPower(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, want PowerState, o PowerOptions) error {
	read := func() (haProgress, error) {
		status, node, err := statusAnywhere(ctx, c, guest)
		switch {
		case err != nil || status.Status == "":
			return haWaiting, err
		case status.IsUp() == (want == PowerRunning):
			if o.Located != nil {
				o.Located(node)
			}
			return haDone, nil
		case status.HA.State == proxmox.HAMigrate, status.HA.State == proxmox.HARelocate, status.HA.State == proxmox.HARebalance:
			return haActing, nil
		case status.HA.State == proxmox.HAError:
			return haWaiting, fmt.Errorf("the HA manager failed to bring %s to the state %s, and its HA state is now \"error\": set its "+
				"HA state to disabled to clear the error", guest, want)
		}
		return haWaiting, nil
	}
	patience := haPowerTimeout + o.ShutdownTimeout
	return pollHA(ctx, c, patience, read,
		fmt.Errorf("the HA manager did not bring %s to the state %s within %s: check the HA status of the guest and of the manager", guest, want, patience))
}

// statusAnywhere reads a guest's status on whichever node it is now, because HA may start it on
// another node. The status is empty if the guest is not found.
func statusAnywhere(ctx context.Context, c *proxmox.Client, guest proxmox.Guest) (_ proxmox.GuestStatus, node string, _ error) {
	s, err := c.Gate.Observe(ctx, guest)
	if err != nil || s.Config() == nil {
		return proxmox.GuestStatus{}, "", err
	}
	status, err := c.Guests(guest.GuestKind()).Status(ctx, s.Node(), guest.VMID)
	if apierrors.IsNotFound(err) { // It has just moved.
		return proxmox.GuestStatus{}, "", nil
	}
	return status, s.Node(), err
}
