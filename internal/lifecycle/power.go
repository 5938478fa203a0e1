package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/limiter"
)

// PowerState is the power that a guest is wanted to have.
type PowerState string

// The states of power.
const (
	PowerRunning PowerState = "running"
	PowerStopped PowerState = "stopped"
	PowerPaused  PowerState = "paused"
)

// PowerOptions is how to change a guest's power.
type PowerOptions struct {
	// ShutdownTimeout is how long a guest may take to shut down by itself; with
	// zero it is stopped at once.
	ShutdownTimeout time.Duration
	// ForceStop stops a guest that has not shut down in time. Without it that
	// is an error.
	ForceStop bool
	// Progress receives the lines of the task's log. It may be nil.
	Progress func(line string)

	wait idleWait
}

// ErrNoPause says that containers are neither paused nor resumed. PVE has calls for
// it, which its documentation calls experimental; the kernel's freezer, which would
// do, it keeps for backups.
var ErrNoPause = errors.New("PVE suspends containers by checkpointing them with CRIU, which it does not ship, so that the call fails; what works is to stop the container")

// Power brings a guest to the power wanted. A guest that has it is left alone.
// A backup, migration or rollback that could undo the change is waited for.
// It returns what the gate read before the first call.
func Power(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned, want PowerState, o PowerOptions) (*guestconfig.Config, error) {
	o.wait = idleWait{tasks: want != PowerRunning, enough: hasPower(want)}
	switch want {
	case PowerRunning:
		used, err := start(ctx, c, guest, own, o)
		return used.Config(), err
	case PowerStopped:
		return stop(ctx, c, guest, own, o)
	case PowerPaused:
		if guest.GuestKind() == guestconfig.KindContainer {
			return nil, ErrNoPause
		}
		return pause(ctx, c, guest, own, o)
	default:
		return nil, fmt.Errorf("no such power state: %q", want)
	}
}

// command makes one power call and waits for it, and where HA manages the guest
// until HA has done it.
func command(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned, o PowerOptions,
	call func(context.Context, proxmox.PowerPermission) (codec.UPID, error),
) (*proxmox.Owned, error) {
	o.wait.progress = o.Progress
	return o.wait.perform(ctx, c, limiter.Site{}, guest, own, func(own *proxmox.Owned) error {
		upid, err := call(ctx, own)
		if err != nil {
			return err
		}
		if _, err = c.Tasks.Wait(ctx, upid, proxmox.WaitOptions{Progress: o.Progress}); err != nil {
			return err
		}
		return awaitHA(ctx, c, guest, upid, o)
	})
}

// start starts a guest. PVE refuses to start one that runs, paused or not; a
// paused one goes on.
func start(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned, o PowerOptions) (*proxmox.Owned, error) {
	used, err := command(ctx, c, guest, own, o, c.Guests(guest.GuestKind()).Start)
	if !apierrors.IsRunning(err) {
		return used, err
	}
	if guest.GuestKind() == guestconfig.KindContainer {
		return used, nil // Nothing pauses one.
	}
	status, err := c.VMs.Status(ctx, used.Node(), used.VMID())
	if err != nil || !status.Paused() {
		return used, err
	}
	_, err = command(ctx, c, guest, nil, o, c.VMs.Resume)
	return used, err
}

// StartNew starts a guest whose creation comes to its end with [proxmox.Client.Complete]. One that
// runs already is left alone, and one that is paused goes on.
func StartNew(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned, o PowerOptions) (*proxmox.Completion, error) {
	used, err := start(ctx, c, guest, own, o)
	if err != nil {
		return nil, err
	}
	return used.Completion(), nil
}

// stop stops a guest. That a container is stopped already is an error of PVE's and
// no error here.
func stop(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned, o PowerOptions) (*guestconfig.Config, error) {
	service := c.Guests(guest.GuestKind())
	halt := service.Stop
	if o.ShutdownTimeout > 0 {
		halt = func(ctx context.Context, p proxmox.PowerPermission) (codec.UPID, error) {
			return service.Shutdown(ctx, p, proxmox.ShutdownOptions{Timeout: o.ShutdownTimeout, ForceStop: o.ForceStop})
		}
	}
	used, err := command(ctx, c, guest, own, o, halt)
	if apierrors.IsStopped(err) {
		err = nil
	}
	return used.Config(), err
}

func pause(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned, o PowerOptions) (*guestconfig.Config, error) {
	if own == nil {
		var err error
		if own, err = c.Gate.Own(ctx, guest); err != nil {
			return nil, err
		}
	}
	config := own.Config()
	guest.Node = own.Node()
	status, err := AwaitIdle(ctx, c, guest, o.Progress)
	o.wait.tasks = false
	if err != nil || status.Paused() {
		return config, err
	}
	if !status.Running() {
		if _, err := start(ctx, c, guest, own, o); err != nil {
			return config, err
		}
	}
	_, err = command(ctx, c, guest, nil, o, c.VMs.Suspend)
	return config, err
}
