package lifecycle

import (
	"context"
	"errors"
	"slices"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/gueststate"
	"terraform-provider-proxmox/internal/proxmox/limiter"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// rebootTasks are the task types of a reboot.
var rebootTasks = map[guestconfig.Kind]string{guestconfig.KindVM: "qmreboot", guestconfig.KindContainer: "vzreboot"}

// restartTimeout is how long a rebooting guest may stay down before the provider starts it. PVE
// starts it about a second after the reboot task ends, once it has cleaned up.
const restartTimeout = 15 * time.Second

// errPendingVolume replaces a container's reboot with a stop and a start. Before PVE 9.3, the reboot call creates a
// pending volume twice, and leaves one copy that nothing refers to.
var errPendingVolume = errors.New("the container has a pending volume")

// Reboot shuts a guest down, which applies pending changes, and waits until it is running again. After a lost response
// it waits for the reboot that may have started, so a guest is never restarted twice. It returns the guest's PVE
// configuration from before the reboot.
//
// A system that is still booting ignores the shutdown request, so the request is repeated once
// after a timeout. A VM is never force-stopped; see [Restart].
func Reboot(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned, o PowerOptions) (*guestconfig.Config, error) {
	before, err := reboot(ctx, c, guest, own, false, o)
	if errors.Is(err, errPendingVolume) {
		return before, stopAndStart(ctx, c, guest, o)
	}
	if timedOut := err; apierrors.IsStillRunning(timedOut) {
		if before, err = reboot(ctx, c, guest, nil, true, o); err != nil && !apierrors.IsStillRunning(err) {
			err = errors.Join(timedOut, err) // The guest may still follow the first request.
		}
	}
	if err != nil {
		return before, err
	}
	if err = awaitRestart(ctx, c, guest, o); err != nil && ctx.Err() == nil {
		err = &NotRestartedError{Err: err}
	}
	return before, err
}

// NotRestartedError reports a guest that has not started again in a reboot.
type NotRestartedError struct{ Err error }

func (e *NotRestartedError) Error() string {
	return "the guest was shut down for a reboot, but failed to start again; fix the cause, then start it: " + e.Err.Error()
}

// Unwrap returns the error of the start.
func (e *NotRestartedError) Unwrap() error { return e.Err }

// Restart reboots a guest, and honors both o.ShutdownTimeout and o.ForceStop. If PVE's reboot call cannot honor them,
// the guest is stopped and started instead: see [PowerOptions.RestartOperation].
func Restart(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, o PowerOptions) error {
	if o.RestartOperation(guest.GuestKind()) != gueststate.Reboot {
		return stopAndStart(ctx, c, guest, o)
	}
	_, err := Reboot(ctx, c, guest, nil, o)
	refused, isRefused := errors.AsType[*gueststate.RefusedError](err)
	isRefusedWithoutForce := isRefused && refused.Verdict == gueststate.Force
	needsForce := apierrors.IsStillRunning(err) || isRefusedWithoutForce
	if !o.ForceStop || !needsForce {
		return err
	}
	o.ShutdownTimeout = 0
	if err = stopAndStart(ctx, c, guest, o); err == nil && o.Forced != nil {
		o.Forced()
	}
	return err
}

// stopAndStart stops a guest and starts it again. It marks the guest as unfinished while it is down, so that the next
// run starts it if this run is killed. It keeps the ownership marker of a guest that is unfinished already.
func stopAndStart(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, o PowerOptions) error {
	own, _, err := AwaitState(ctx, c, guest, nil, o.Steps(gueststate.Restart))
	if err != nil {
		return err
	}
	reopened := false
	_, err = Configure(ctx, c, guest, own, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		marker, _ := config.Marker()
		if marker.Creating {
			return proxmox.ConfigUpdate{}, nil
		}
		reopened = true // A retry finds the marker that it has written.
		marker.Creating, marker.Progress = true, records.Reopened
		description, err := records.ReplaceMarker(config.Description(), marker)
		return proxmox.ConfigUpdate{Set: map[string]string{"description": description}}, err
	})
	if err != nil {
		return err
	}
	stopErr := StopForRestart(ctx, c, guest, nil, o)
	completion, err := StartNew(ctx, c, guest, nil, o)
	if err == nil && reopened {
		_, err = c.Complete(ctx, guest, completion)
	}
	return errors.Join(stopErr, err)
}

// reboot sends one reboot request and waits for its task. The argument asked is set if a reboot was requested before,
// so that the guest may have shut down since.
func reboot(
	ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned, asked bool, o PowerOptions,
) (*guestconfig.Config, error) {
	var lost time.Time
	return PerformIdle(ctx, c, limiter.Site{}, guest, own, o.Progress, func(own *proxmox.Owned) error {
		if !lost.IsZero() {
			if done, err := rebooted(ctx, c, own, lost, o); done || err != nil {
				return err
			}
		}
		if slices.ContainsFunc(own.Config().PendingKeys(), func(key string) bool {
			return guestconfig.IsMount(key) && codec.RequestsVolume(own.Config().Wanted(key))
		}) {
			return errPendingVolume
		}
		found, err := ReadState(ctx, c, own.Config())
		if err == nil && found.IsUp { // PVE would shut a VM down even if HA is not going to start it.
			err = checkStateAllows(found, gueststate.Only(gueststate.Reboot))
		}
		if err != nil {
			return err
		}
		called := c.Clock.Now()
		upid, err := c.Guests(guest.GuestKind()).Reboot(ctx, own, o.ShutdownTimeout)
		if asked && apierrors.IsStopped(err) {
			return nil
		}
		if apierrors.IsLostResponse(err) {
			lost, asked = called, true
		}
		if err != nil {
			return err
		}
		_, err = c.Tasks.Wait(ctx, upid, proxmox.WaitOptions{Progress: o.Progress, ReadLog: proxmox.PowerHidesFailures(own.Config())})
		return err
	})
}

// awaitRestart waits until a guest is running again after a reboot, because the reboot task ends before that. PVE
// starts the guest as root or through the HA manager, so the token cannot see an error of that start. If the guest
// stays down, awaitRestart starts it itself, which does return the error.
func awaitRestart(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, o PowerOptions) error {
	since := c.Clock.Now()
	for {
		status, _, err := statusAnywhere(ctx, c, guest)
		switch {
		case err != nil && !apierrors.CanKeepPolling(err):
			return err
		case err != nil:
		case status.HasStarted():
			return nil
		case bool(status.HA.Managed):
			return awaitHAPower(ctx, c, guest, PowerRunning, o)
		case status.IsUp():
			if status, err = AwaitStart(ctx, c, guest); err != nil || status.HasStarted() {
				return err
			}
		}
		if c.Clock.Now().Sub(since) > restartTimeout {
			_, err := start(ctx, c, guest, nil, o)
			return err
		}
		if err := c.Clock.Sleep(ctx, pollInterval); err != nil {
			return err
		}
	}
}

// rebooted reports whether a reboot took place that was requested at the time in the argument called. It waits for a
// running reboot task, and otherwise checks that the uptime is no longer than the time since the request. Neither check
// compares the local clock with the node's.
func rebooted(ctx context.Context, c *proxmox.Client, own *proxmox.Owned, called time.Time, o PowerOptions) (bool, error) {
	kind := own.Config().Kind
	tasks, err := c.Tasks.List(ctx, own.Node(), proxmox.TaskFilter{VMID: own.VMID(), TypeFilter: rebootTasks[kind], Source: proxmox.TasksActive})
	if err != nil {
		return false, err
	}
	for _, task := range tasks {
		if task.Running {
			_, err := c.Tasks.Wait(ctx, task.UPID, proxmox.WaitOptions{Progress: o.Progress})
			return true, err
		}
	}
	status, err := c.Guests(kind).Status(ctx, own.Node(), own.VMID())
	if err != nil {
		return false, err
	}
	elapsed := c.Clock.Now().Sub(called)
	return status.Running() && time.Duration(status.Uptime)*time.Second <= elapsed, nil
}
