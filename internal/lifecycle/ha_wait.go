package lifecycle

import (
	"context"
	"fmt"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

// taskHAMigrate is the type of the task that asks the HA manager for a migration,
// and ends when it has asked.
const taskHAMigrate = "hamigrate"

// haPower are the states that the tasks bring about which ask the HA manager for a
// start or a stop, and end when they have asked.
var haPower = map[string]PowerState{"hastart": PowerRunning, "hastop": PowerStopped}

// haPowerPatience is how long HA may take for a start or a stop that it was asked
// for, beside what the guest may take to shut down: manager and agent act in rounds
// of 10 s each, and a start with much memory or PCI devices takes its time.
const haPowerPatience = 3 * time.Minute

// haProgress is how far HA has come with what it was asked for.
type haProgress int

const (
	haWaiting haProgress = iota
	haActing
	haDone
)

// untilHA looks until HA has done what it was asked for. Late is the error where it
// lets its patience pass without acting. A look that fails in passing is repeated.
func untilHA(ctx context.Context, c *proxmox.Client, patience time.Duration, look func() (haProgress, error), late error) error {
	since := c.Clock.Now()
	for {
		progress, err := look()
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
		if err := c.Clock.Sleep(ctx, lookPause); err != nil {
			return err
		}
	}
}

// awaitMove waits until HA has moved a guest, or has let too much time go by
// without beginning.
func awaitMove(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, target string) error {
	look := func() (haProgress, error) {
		s, err := c.Gate.Look(ctx, guest)
		switch {
		case err != nil || s.Config() == nil:
			return haWaiting, err
		case s.Config().Lock() != "":
			return haActing, nil
		case s.Node() == target:
			return haDone, nil
		}
		return haWaiting, nil
	}
	return untilHA(ctx, c, proxmox.HAPatience, look,
		fmt.Errorf("the HA manager was asked to move %s and has not begun: its rules may bind it to other nodes", guest))
}

// awaitHA waits until HA has done what a task of its has asked it for. Of another
// task it asks nothing.
func awaitHA(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, upid codec.UPID, o PowerOptions) error {
	want, asked := haPower[upid.Type]
	if !asked {
		return nil
	}
	return awaitHAPower(ctx, c, guest, want, o)
}

// awaitHAPower waits until HA has started or stopped a guest, on whatever node, or
// has failed or let too much time go by.
func awaitHAPower(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, want PowerState, o PowerOptions) error {
	look := func() (haProgress, error) {
		status, err := statusAnywhere(ctx, c, guest)
		switch {
		case err != nil || status.Status == "":
			return haWaiting, err
		case status.IsUp() == (want == PowerRunning):
			return haDone, nil
		case status.HA.State == proxmox.HAError:
			return haWaiting, fmt.Errorf("the HA manager failed to have %s %s: it is in HA's error state, which ends when its state in HA is set to disabled", guest, want)
		}
		return haWaiting, nil
	}
	patience := haPowerPatience + o.ShutdownTimeout
	return untilHA(ctx, c, patience, look,
		fmt.Errorf("the HA manager was asked to have %s %s and has not done it after %s: see the HA status for its state and the manager's", guest, want, patience))
}

// statusAnywhere reads a guest's status wherever it is by now: HA may start it on
// another node. It is empty while the guest is not found.
func statusAnywhere(ctx context.Context, c *proxmox.Client, guest proxmox.Guest) (proxmox.GuestStatus, error) {
	s, err := c.Gate.Look(ctx, guest)
	if err != nil || s.Config() == nil {
		return proxmox.GuestStatus{}, err
	}
	return c.Guests(guest.GuestKind()).Status(ctx, s.Node(), guest.VMID)
}
