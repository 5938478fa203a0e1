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

// PowerState is a guest's desired power state.
type PowerState string

// The power states.
const (
	PowerRunning PowerState = "running"
	PowerStopped PowerState = "stopped"
	PowerPaused  PowerState = "paused"
)

// isReached reports whether a status proves that a guest has started, or has stopped.
func (p PowerState) isReached(status proxmox.GuestStatus) bool {
	if p == PowerRunning {
		return status.HasStarted()
	}
	return !status.IsUp()
}

// PowerOptions configures a change of power state.
type PowerOptions struct {
	// ShutdownTimeout is how long a guest has to shut down gracefully. Zero stops it immediately.
	ShutdownTimeout time.Duration
	// ForceStop stops a guest that did not shut down in time. Otherwise the timeout is an error.
	ForceStop bool
	// AsksTwice repeats a VM's shutdown request after a timeout, because a system ignores it while it boots.
	AsksTwice bool
	// Forced is called once a guest that did not shut down has been stopped because of ForceStop. It may be nil.
	Forced func()
	// Progress receives the lines of the task log. It may be nil.
	Progress func(line string)
	// EndsBeforeHAError ends the wait for HA at its first failed start, if the token cannot clear HA's error. The caller
	// can then change the guest while HA still tries to start it.
	EndsBeforeHAError bool
	// Located receives the node that the guest is on after a wait for HA. It may be nil.
	Located func(node string)

	wait idleWait
	// clearsHAError is set if the guest's HA resource has been disabled, so that HA is about to leave its error
	// state.
	clearsHAError bool
	// reached, if not nil, is where the guest's status is stored after HA has brought the guest to the wanted power
	// state.
	reached *proxmox.GuestStatus
}

// ErrNoPause reports that containers cannot be paused or resumed. PVE has endpoints for this, but documents them as
// experimental. The kernel's freezer would work, but PVE uses it only for backups.
var ErrNoPause = errors.New("containers cannot be paused or resumed, because Proxmox VE needs CRIU for that and does not ship it; stop the container instead")

// Power brings a guest to the wanted power state, and does nothing if it is already there. It first waits for any
// backup, migration or rollback that could undo the change. It returns the guest's PVE configuration from before the
// first request.
func Power(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned, want PowerState, o PowerOptions) (*guestconfig.Config, error) {
	o.wait = idleWait{tasks: want != PowerRunning, stopEarly: hasPower(want)}
	switch want {
	case PowerRunning:
		used, err := start(ctx, c, guest, own, o)
		return used.Config(), err
	case PowerStopped:
		return Stop(ctx, c, guest, own, o)
	case PowerPaused:
		if guest.GuestKind() == guestconfig.KindContainer {
			return nil, ErrNoPause
		}
		return pause(ctx, c, guest, own, o)
	default:
		return nil, fmt.Errorf("unknown power state %q", want)
	}
}

// command sends one power request and waits for its task and, for an HA-managed guest, for HA to
// act.
func command(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned, o PowerOptions,
	call func(context.Context, proxmox.PowerPermission) (codec.UPID, error),
) (*proxmox.Owned, error) {
	o.wait.progress = o.Progress
	return o.wait.perform(ctx, c, limiter.Site{}, guest, own, func(own *proxmox.Owned) error {
		upid, err := call(ctx, own)
		if err != nil {
			return err
		}
		if _, err = c.Tasks.Wait(ctx, upid, proxmox.WaitOptions{Progress: o.Progress, ReadLog: proxmox.PowerHidesFailures(own.Config())}); err != nil {
			return err
		}
		return awaitHA(ctx, c, guest, upid, o)
	})
}

// start starts a guest, or resumes it if it is paused. PVE rejects a start of a running guest,
// paused or not, unless HA manages it. HA counts a paused VM as started.
func start(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned, o PowerOptions) (*proxmox.Owned, error) {
	ctx = proxmox.Recovering(ctx) // Somebody's change to the stopped guest must not prevent its start.
	if err := c.Tasks.AwaitCleanup(ctx, guest.VMID); err != nil {
		return nil, err
	}
	var status proxmox.GuestStatus
	o.reached = &status
	used, err := command(ctx, c, guest, own, o, c.Guests(guest.GuestKind()).Start)
	if apierrors.IsRunning(err) {
		guest.Node = used.Node()
		// The start that was already under way has failed.
		if status, err = AwaitStart(ctx, c, guest); err == nil && !status.Running() {
			return start(ctx, c, guest, nil, o)
		}
	}
	if err != nil || !status.Paused() {
		return used, err
	}
	_, err = command(ctx, c, guest, nil, o, c.VMs.Resume)
	return used, err
}

// AwaitStart returns a guest's status once no start is under way, so the guest has either started or is down.
func AwaitStart(ctx context.Context, c *proxmox.Client, guest proxmox.Guest) (proxmox.GuestStatus, error) {
	status, err := c.Status(ctx, guest.GuestKind(), guest.Node, guest.VMID)
	isStarting := func() bool { return err == nil && status.IsUp() && !status.HasStarted() }
	for apierrors.CanKeepPolling(err) || isStarting() {
		if ended := c.Clock.Sleep(ctx, pollInterval); ended != nil {
			return status, fmt.Errorf("%s has not responded since its start, so check its start task: %w", guest, errors.Join(ended, err))
		}
		status, _, err = statusAnywhere(ctx, c, guest)
	}
	return status, err
}

// StartNew starts a new guest whose creation is then finished with [proxmox.Client.Complete]. It
// leaves a running guest as it is, and resumes a paused one.
func StartNew(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned, o PowerOptions) (*proxmox.Completion, error) {
	used, err := start(ctx, c, guest, own, o)
	if err != nil {
		return nil, err
	}
	return used.Completion(), nil
}

// Stop stops a guest, and returns its PVE configuration from before the first request.
func Stop(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned, o PowerOptions) (*guestconfig.Config, error) {
	if o.ForceStop && o.Forced != nil {
		return stopAndReportForce(ctx, c, guest, own, o)
	}
	before, err := requestStop(ctx, c, guest, own, o)
	if o.AsksTwice && guest.GuestKind() == guestconfig.KindVM && apierrors.IsStillRunning(err) {
		_, err = requestStop(ctx, c, guest, nil, o)
	}
	return before, err
}

// stopAndReportForce sends the shutdown and the forced stop separately, because PVE does not report whether a shutdown
// had to force a container.
func stopAndReportForce(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned, o PowerOptions) (*guestconfig.Config, error) {
	o.ForceStop = false
	if guest.GuestKind() == guestconfig.KindContainer {
		o.ShutdownTimeout /= 2 // Without force, PVE waits twice the timeout for a container.
	}
	before, err := requestStop(ctx, c, guest, own, o)
	if !apierrors.IsStillRunning(err) && !apierrors.IsPaused(err) {
		return before, err
	}
	o.ShutdownTimeout = 0
	if _, err = requestStop(ctx, c, guest, nil, o); err == nil {
		o.Forced()
	}
	return before, err
}

// requestStop sends one shutdown or stop. It ignores the error that PVE returns if the guest is already stopped, which
// happens for a container, and for a guest in HA's error state.
func requestStop(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned, o PowerOptions) (*guestconfig.Config, error) {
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
	if apierrors.HAResourceInError(err) != "" {
		if status, _, _ := statusAnywhere(ctx, c, guest); status.Status == proxmox.StatusStopped {
			err = nil
		}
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
