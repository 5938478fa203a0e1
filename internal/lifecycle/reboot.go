package lifecycle

import (
	"context"
	"fmt"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/limiter"
)

// rebootTasks are the types of the tasks that reboot a guest.
var rebootTasks = map[guestconfig.Kind]string{guestconfig.KindVM: "qmreboot", guestconfig.KindContainer: "vzreboot"}

// restartPatience is how long a guest may stay down before it is started here: PVE
// starts it a second after its reboot's task has ended, once it has cleaned up.
const restartPatience = 15 * time.Second

// Reboot shuts a guest down, which brings pending changes into force, and waits
// until it runs again. When the answer to the call is lost, what it has begun is
// waited for: a guest is not restarted twice. It returns what the gate read before.
//
// A system that is still booting does not hear that it is to shut down, so that one that
// has not done so in time is asked once more. It is not stopped hard: a run that is killed
// between that and the start would leave it off.
func Reboot(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned, o PowerOptions) (*guestconfig.Config, error) {
	before, err := reboot(ctx, c, guest, own, false, o)
	if apierrors.IsStillRunning(err) {
		before, err = reboot(ctx, c, guest, nil, true, o)
	}
	if err != nil {
		return before, err
	}
	if err := awaitRestart(ctx, c, guest, o); err != nil {
		return before, fmt.Errorf("it was shut down for a reboot, could not be started again and is off; start it when the cause is fixed: %w", err)
	}
	return before, nil
}

// reboot asks for one. asked is set where one was asked for before: the guest may have
// shut down since.
func reboot(
	ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned, asked bool, o PowerOptions,
) (*guestconfig.Config, error) {
	var lost time.Time
	return performIdle(ctx, c, limiter.Site{}, guest, own, o.Progress, func(own *proxmox.Owned) error {
		if !lost.IsZero() {
			if done, err := rebooted(ctx, c, own, lost, o); done || err != nil {
				return err
			}
		}
		called := c.Clock.Now()
		upid, err := c.Guests(guest.GuestKind()).Reboot(ctx, own, o.ShutdownTimeout)
		if asked && apierrors.IsStopped(err) {
			return nil
		}
		if apierrors.IsLostAnswer(err) {
			lost, asked = called, true
		}
		if err != nil {
			return err
		}
		_, err = c.Tasks.Wait(ctx, upid, proxmox.WaitOptions{Progress: o.Progress})
		return err
	})
}

// awaitRestart waits until a guest runs again that a reboot has shut down. The
// reboot's task ends before that. Its start is root's, or the HA manager's, and tells
// nobody else why it failed: a guest that stays down is started once more, by a task
// whose answer comes here.
func awaitRestart(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, o PowerOptions) error {
	since := c.Clock.Now()
	for {
		status, err := statusAnywhere(ctx, c, guest)
		switch {
		case err != nil && !apierrors.CanKeepPolling(err):
			return err
		case err != nil:
		case status.Running():
			return nil
		case bool(status.HA.Managed):
			return awaitHAPower(ctx, c, guest, PowerRunning, o)
		}
		if c.Clock.Now().Sub(since) > restartPatience {
			_, err := start(ctx, c, guest, nil, o)
			return err
		}
		if err := c.Clock.Sleep(ctx, lookPause); err != nil {
			return err
		}
	}
}

// rebooted reports whether a reboot that was called for at that time has come
// about: it waits for one that runs, and believes a guest that has been up for
// no longer than that. PVE tells both in its own time, so that no clocks are
// compared.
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
