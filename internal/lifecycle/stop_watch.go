package lifecycle

import (
	"context"
	"errors"
	"slices"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
)

const (
	// stopWatchInterval is the least time between two reads of a [StopWatch].
	stopWatchInterval = 3 * time.Second
	// stoppedFor is how long a guest has to be down to count as stopped. A reboot takes it down for less.
	stoppedFor = 9 * time.Second
)

// ErrStopped ends the wait for a guest that has stopped.
var ErrStopped = errors.New("the guest has stopped")

// StopWatch notices that a guest stops during a wait for it.
type StopWatch struct{ readAt, downSince time.Time }

// Check is called at each poll that does not end the wait. It returns [ErrStopped] once the guest has stayed down, and
// nothing is about to start it. A read that fails proves nothing.
func (w *StopWatch) Check(ctx context.Context, c *proxmox.Client, guest proxmox.Guest) error {
	now := c.Clock.Now()
	if w.readAt.IsZero() { // Most waits end before the first read.
		w.readAt = now
	}
	if now.Sub(w.readAt) < stopWatchInterval {
		return nil
	}
	w.readAt = now
	switch {
	case !isLeftDown(ctx, c, guest):
		w.downSince = time.Time{}
	case w.downSince.IsZero():
		w.downSince = now
	case now.Sub(w.downSince) >= stoppedFor:
		return ErrStopped
	}
	return nil
}

// isLeftDown reports whether a guest is proven to be down, and neither HA nor an operation is going to start it.
func isLeftDown(ctx context.Context, c *proxmox.Client, guest proxmox.Guest) bool {
	status, err := c.Status(ctx, guest.GuestKind(), guest.Node, guest.VMID)
	if err != nil || status.IsUp() {
		return false
	}
	if !slices.Contains([]string{"", proxmox.HAStopped, proxmox.HADisabled, proxmox.HAIgnored, proxmox.HAError}, status.HA.State) {
		return false
	}
	activity, err := c.Activity(ctx, guest)
	return err == nil && activity.Operation == "" && !activity.Status.IsUp()
}

// WasStoppedOnPurpose reports whether somebody has asked for the stop of a guest that is down, since its last start. It
// is false if the token cannot see that request.
func WasStoppedOnPurpose(ctx context.Context, c *proxmox.Client, guest proxmox.Guest) bool {
	return WasStoppedSince(ctx, c, guest, time.Time{})
}

// WasStoppedSince is like [WasStoppedOnPurpose], but ignores the requests up to a time of the node's clock.
func WasStoppedSince(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, since time.Time) bool {
	if status, err := c.Status(ctx, guest.GuestKind(), guest.Node, guest.VMID); err == nil && status.HA.Managed {
		return status.HA.State == proxmox.HAStopped || status.HA.State == proxmox.HADisabled
	}
	tasks, _ := c.Tasks.List(ctx, guest.Node, proxmox.TaskFilter{VMID: guest.VMID})
	last := slices.IndexFunc(tasks, func(task proxmox.Task) bool { return slices.Contains(haAgentTasks, task.UPID.Type) })
	return last >= 0 && tasks[last].UPID.Start.After(since) && slices.Contains([]string{"qmstop", "qmshutdown", "vzstop", "vzshutdown"}, tasks[last].UPID.Type)
}
