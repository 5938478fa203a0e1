package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

const (
	// stopWatchInterval is the least time between two reads of a [StopWatch].
	stopWatchInterval = 3 * time.Second
	// stoppedFor is how long a guest has to be down to count as stopped. A reboot takes it down for less.
	stoppedFor = 9 * time.Second
	// crashesForLoop is how often a guest has to stop under HA to count as crashing. Once may be its own reboot.
	crashesForLoop = 2
)

// ErrStopped ends the wait for a guest that has stopped.
var ErrStopped = errors.New("the guest has stopped")

// ErrCrashes ends the wait for a guest that stops whenever HA has started it. It wraps [ErrStopped].
var ErrCrashes = fmt.Errorf("%w, and does so again whenever HA starts it", ErrStopped)

// StopWatch notices that a guest stops during a wait for it.
type StopWatch struct {
	readAt, downSince time.Time
	// node and pid identify the process that the last read has found. ends counts the processes that have ended under HA.
	node string
	pid  codec.Int
	ends int
}

// Check is called at each poll that does not end the wait. It returns [ErrStopped] once the guest has stayed down, and
// nothing is about to start it. It returns [ErrCrashes] if HA's starts do not keep it up. A read that fails proves nothing.
func (w *StopWatch) Check(ctx context.Context, c *proxmox.Client, guest proxmox.Guest) error {
	now := c.Clock.Now()
	if w.readAt.IsZero() { // Most waits end before the first read.
		w.readAt = now
	}
	if now.Sub(w.readAt) < stopWatchInterval {
		return nil
	}
	w.readAt = now
	status, err := c.Status(ctx, guest.GuestKind(), guest.Node, guest.VMID)
	if err != nil {
		w.downSince = time.Time{}
		return nil //nolint:nilerr // The wait itself reports a node that cannot be read.
	}
	isDown, isKeptUp := !status.IsUp() && isIdle(ctx, c, guest), status.HA.State == proxmox.HAStarted
	w.countEnd(guest.Node, status, isDown)
	// A guest is best changed while it is down, so one that HA has started again gets to crash once more.
	if isLooping := w.ends > crashesForLoop || (w.ends == crashesForLoop && isDown); isKeptUp && isLooping {
		return ErrCrashes
	}
	isLeftDown := slices.Contains([]string{"", proxmox.HAStopped, proxmox.HADisabled, proxmox.HAIgnored, proxmox.HAError}, status.HA.State)
	switch {
	case !isDown, !isLeftDown && !isKeptUp:
		w.downSince = time.Time{}
	case w.downSince.IsZero():
		w.downSince = now
	case isLeftDown && now.Sub(w.downSince) >= stoppedFor:
		return ErrStopped
	case now.Sub(w.downSince) >= proxmox.HARetryInterval: // Its boots may be too short to be seen.
		return ErrCrashes
	}
	return nil
}

// countEnd counts the end of the guest's last process, unless a migration or another operation has caused it.
func (w *StopWatch) countEnd(node string, status proxmox.GuestStatus, isDown bool) {
	isReplaced := w.pid != 0 && status.PID != 0 && status.PID != w.pid && node == w.node
	hasStopped := isDown && w.downSince.IsZero()
	if (isReplaced || hasStopped) && status.HA.State == proxmox.HAStarted {
		w.ends++
	}
	w.node, w.pid = node, status.PID
}

// isIdle reports whether a guest is proven to be down, and no operation is going to start it.
func isIdle(ctx context.Context, c *proxmox.Client, guest proxmox.Guest) bool {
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
