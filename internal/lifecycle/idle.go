package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/limiter"
)

const (
	// longestIdlePause is the most time between two checks of an operation, which may take hours.
	longestIdlePause = 5 * time.Second
	// restartGrace is how long a guest is watched after the unlock where the task that may still
	// start it cannot be seen.
	restartGrace = 10 * time.Second
)

// BusyError says that an operation on a guest has not ended in time.
type BusyError struct {
	Activity proxmox.Activity
	// Err is the context's.
	Err error
}

func (e *BusyError) Error() string {
	return fmt.Sprintf("waiting for the %s to end: %v: %s", e.Activity.Operation, e.Err, e.Activity)
}

// Unwrap returns the context's error, and the guest's lock.
func (e *BusyError) Unwrap() []error {
	a := e.Activity
	return []error{e.Err, &proxmox.LockedError{Kind: a.Guest.GuestKind(), VMID: a.Guest.VMID, Node: a.Guest.Node, Lock: a.Status.Lock}}
}

// AwaitIdle waits until no backup, migration or rollback works on a guest, as long as the context
// lives, and returns its status, which is then the guest's own. Call it in place of reading the
// status wherever a guest is stopped, started or restarted by that status. progress may be nil.
func AwaitIdle(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, progress func(string)) (proxmox.GuestStatus, error) {
	a, err := idleWait{progress: progress}.await(ctx, c, guest)
	return a.Status, err
}

// SteadyPower is a guest's own power state, running or stopped. It waits while that is unknown,
// and while a backup is to stop and restart the guest.
func SteadyPower(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, progress func(string)) (PowerState, error) {
	a, err := idleWait{progress: progress, enough: proxmox.Activity.Steady}.await(ctx, c, guest)
	return PowerState(a.Power), err
}

// idleWait is how to wait for the operations on a guest.
type idleWait struct {
	// tasks has a change look for an operation's task although the guest has no lock.
	tasks bool
	// enough ends the wait before the operation ends. It may be nil.
	enough   func(proxmox.Activity) bool
	progress func(string)
}

// hasPower is an [idleWait.enough] for a guest that needs no change. What HA manages does: the
// call also sets the state that HA is asked for.
func hasPower(want PowerState) func(proxmox.Activity) bool {
	return func(a proxmox.Activity) bool {
		paused := want == PowerRunning && a.Status.Paused()
		return a.Steady() && PowerState(a.Power) == want && !paused && !bool(a.Status.HA.Managed)
	}
}

// await returns the guest's activity when it has no operation, or is enough.
func (w idleWait) await(ctx context.Context, c *proxmox.Client, guest proxmox.Guest) (proxmox.Activity, error) {
	var busy proxmox.Activity
	var busyAt time.Time
	for pause := lookPause / 4; ; pause = min(2*pause, longestIdlePause) {
		a, err := activityAnywhere(ctx, c, guest)
		switch {
		case err != nil && (busy.Operation == "" || ctx.Err() == nil && !apierrors.CanKeepPolling(err)):
			return a, err
		case err != nil:
		case a.Operation != "" && w.enough != nil && w.enough(a):
			return a, nil
		case a.Operation != "":
			if w.progress != nil && a.Operation != busy.Operation {
				w.progress("waiting: " + a.String())
			}
			guest.Node, busy, busyAt = a.Guest.Node, a, c.Clock.Now()
		case !a.Status.Running() && !busy.Task.IsZero() && busy.Task.Node != a.Guest.Node:
			// The migration starts a container from the node that it has left.
			if task, err := c.Tasks.Status(ctx, busy.Task); err != nil || !task.Running {
				busy = proxmox.Activity{Guest: a.Guest, Operation: proxmox.OperationStart}
			}
		case a.Status.Running() || !isUnwatched(busy) || c.Clock.Now().Sub(busyAt) > restartGrace:
			return a, nil
		}
		if err := c.Clock.Sleep(ctx, pause); err != nil {
			return a, &BusyError{Activity: busy, Err: err}
		}
	}
}

// isUnwatched reports whether an operation's end cannot be seen: its task is not the token's to
// see, or is on the node that the guest has left.
func isUnwatched(a proxmox.Activity) bool {
	return a.Unseen || a.Operation == proxmox.OperationMigration && a.Task.IsZero()
}

// activityAnywhere reads a guest's activity on its last known node, or else wherever it is.
func activityAnywhere(ctx context.Context, c *proxmox.Client, guest proxmox.Guest) (proxmox.Activity, error) {
	if guest.Node != "" {
		a, err := c.Activity(ctx, guest)
		if !apierrors.IsNotFound(err) && !apierrors.IsUnavailable(err) && !apierrors.IsPermission(err) {
			return a, err
		}
	}
	s, err := c.Gate.Look(ctx, guest)
	if err != nil {
		return proxmox.Activity{}, err
	}
	if s.Config() == nil {
		return proxmox.Activity{}, c.Gate.Refusal(guest, s)
	}
	guest.Node = s.Node()
	return c.Activity(ctx, guest)
}

// errBusy ends an attempt at a change for which an operation has to end first.
var errBusy = errors.New("an operation works on the guest")

// perform is [proxmox.Gate.PerformAt] for a change that depends on the guest's power state. It
// waits for operations first, and makes no call where the wait ends for [idleWait.enough].
func (w idleWait) perform(
	ctx context.Context, c *proxmox.Client, at limiter.Site, guest proxmox.Guest, own *proxmox.Owned, call func(*proxmox.Owned) error,
) (*proxmox.Owned, error) {
	for {
		used, err := c.Gate.PerformAt(ctx, at, guest, own, func(own *proxmox.Owned) error {
			if err := checkIdle(ctx, c, own.Config(), w.tasks); err != nil {
				return err
			}
			err := call(own)
			// The lock may be gone at the next attempt, and its task not.
			w.tasks = apierrors.IsLocked(err) && !apierrors.IsLockTimeout(err)
			return err
		})
		if !errors.Is(err, errBusy) {
			return used, err
		}
		guest.Node = used.Node()
		if a, err := w.await(ctx, c, guest); err != nil || a.Operation != "" {
			return used, err
		}
		own, w.tasks = nil, false
	}
}

// checkIdle returns errBusy for a guest with an operation's lock or, with tasks, an operation's task.
func checkIdle(ctx context.Context, c *proxmox.Client, config *guestconfig.Config, tasks bool) (err error) {
	var operations proxmox.Operations
	if tasks && !proxmox.IsOperationLock(config.Lock()) {
		operations, err = c.Operations(ctx, config.Node)
	}
	if operations.Concern(config.VMID, config.Lock()) {
		return errBusy
	}
	return err
}

// performIdle is performAt when no backup, migration or rollback works on the guest.
func performIdle(
	ctx context.Context, c *proxmox.Client, at limiter.Site, guest proxmox.Guest, own *proxmox.Owned, progress func(string), call func(*proxmox.Owned) error,
) (*guestconfig.Config, error) {
	used, err := idleWait{tasks: true, progress: progress}.perform(ctx, c, at, guest, own, call)
	return used.Config(), err
}
