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
	// maxIdlePollInterval is the maximum interval between polls of an operation, which may take hours.
	maxIdlePollInterval = 5 * time.Second
	// restartGrace is how long to keep watching a stopped guest after an operation has unlocked it, if the
	// operation's task is not visible and may still start the guest.
	restartGrace = 10 * time.Second
)

// BusyError reports that an operation on a guest did not end in time.
type BusyError struct {
	Activity proxmox.Activity
	// Err is the context's error.
	Err error
}

func (e *BusyError) Error() string {
	return fmt.Sprintf("waiting for the %s to end: %v: %s", e.Activity.Operation, e.Err, e.Activity)
}

// Unwrap returns the context's error and the guest's lock.
func (e *BusyError) Unwrap() []error {
	a := e.Activity
	return []error{e.Err, &proxmox.LockedError{Kind: a.Guest.GuestKind(), VMID: a.Guest.VMID, Node: a.Guest.Node, Lock: a.Status.Lock}}
}

// AwaitIdle waits until no backup, migration or rollback is running on a guest, or the context ends. The status that it
// returns is therefore not a side effect of such an operation. Use it instead of reading the status whenever that
// status decides whether to stop, start or restart the guest. The function progress may be nil.
func AwaitIdle(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, progress func(string)) (proxmox.GuestStatus, error) {
	a, err := idleWait{progress: progress}.await(ctx, c, guest)
	return a.Status, err
}

// SteadyPower returns a guest's power state, running or stopped, apart from the temporary effects of a backup,
// migration or rollback. It waits while that state is unknown, and while a backup is about to stop and restart the
// guest.
func SteadyPower(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, progress func(string)) (PowerState, error) {
	a, err := idleWait{progress: progress, stopEarly: proxmox.Activity.Steady}.await(ctx, c, guest)
	return PowerState(a.Power), err
}

// idleWait configures the wait for a backup, migration or rollback of a guest to end.
type idleWait struct {
	// tasks is set if the node's running tasks are checked for such an operation even if the guest is not locked.
	tasks bool
	// stopEarly is an optional function. If it returns true, the wait ends although the operation is still running.
	stopEarly func(proxmox.Activity) bool
	progress  func(string)
}

// hasPower returns an [idleWait.stopEarly] function that ends the wait if the guest is already in the wanted power
// state. It never ends the wait for an HA-managed guest, because the power request is still needed to set HA's
// requested state.
func hasPower(want PowerState) func(proxmox.Activity) bool {
	return func(a proxmox.Activity) bool {
		paused := want == PowerRunning && a.Status.Paused()
		isInWantedState := a.Steady() && PowerState(a.Power) == want && !paused
		return isInWantedState && !bool(a.Status.HA.Managed)
	}
}

// await returns the guest's activity once no operation is running on the guest, or stopEarly returns true.
func (w idleWait) await(ctx context.Context, c *proxmox.Client, guest proxmox.Guest) (proxmox.Activity, error) {
	var busy proxmox.Activity
	var busyAt time.Time
	var locks lockWatch
	for pause := pollInterval / 4; ; pause = min(2*pause, maxIdlePollInterval) {
		a, err := activityAnywhere(ctx, c, guest)
		switch {
		case err != nil && busy.Operation == "":
			return a, err
		case err != nil && ctx.Err() == nil && !apierrors.CanKeepPolling(err):
			return a, err
		case err != nil:
		case a.Operation != "" && w.stopEarly != nil && w.stopEarly(a):
			return a, nil
		case a.Operation != "":
			if w.progress != nil && a.Operation != busy.Operation {
				w.progress("waiting: " + a.String())
			}
			guest.Node, busy, busyAt = a.Guest.Node, a, c.Clock.Now()
			if a.Task.IsZero() {
				if err := locks.check(ctx, c, guest, a.Status.Lock); err != nil {
					return a, err
				}
			}
		case !a.Status.Running() && !busy.Task.IsZero() && busy.Task.Node != a.Guest.Node:
			// The migration task on the source node restarts the container.
			if task, err := c.Tasks.Status(ctx, busy.Task); err != nil || !task.Running {
				busy = proxmox.Activity{Guest: a.Guest, Operation: proxmox.OperationStart}
			}
		case a.Status.Running() || !isUnobservable(busy) || c.Clock.Now().Sub(busyAt) > restartGrace:
			return a, nil
		}
		if err := c.Clock.Sleep(ctx, pause); err != nil {
			return a, &BusyError{Activity: busy, Err: err}
		}
	}
}

// isUnobservable reports whether an operation's end cannot be observed, because the token cannot see
// its task or the task runs on the node that the guest has left.
func isUnobservable(a proxmox.Activity) bool {
	isMigrationWithoutTask := a.Operation == proxmox.OperationMigration && a.Task.IsZero()
	return a.TaskHidden || isMigrationWithoutTask
}

// activityAnywhere reads a guest's status and running operation from its last known node. If the guest is not there,
// it finds the guest's current node first.
func activityAnywhere(ctx context.Context, c *proxmox.Client, guest proxmox.Guest) (proxmox.Activity, error) {
	if guest.Node != "" {
		a, err := c.Activity(ctx, guest)
		if !apierrors.IsNotFound(err) && !apierrors.IsUnavailable(err) && !apierrors.IsPermission(err) {
			return a, err
		}
	}
	s, err := c.Gate.Observe(ctx, guest)
	if err != nil {
		return proxmox.Activity{}, err
	}
	if s.Config() == nil {
		return proxmox.Activity{}, c.Gate.Refusal(guest, s)
	}
	guest.Node = s.Node()
	return c.Activity(ctx, guest)
}

// errBusy aborts an attempt at a change that must wait for an operation.
var errBusy = errors.New("another operation is running on the guest")

// perform is [proxmox.Gate.PerformAt] for a change that depends on the guest's power state. It first waits for any
// backup, migration or rollback, and does not run the function call if [idleWait.stopEarly] ends the wait.
func (w idleWait) perform(
	ctx context.Context, c *proxmox.Client, at limiter.Site, guest proxmox.Guest, own *proxmox.Owned, call func(*proxmox.Owned) error,
) (*proxmox.Owned, error) {
	checksTasks := w.tasks
	for {
		used, err := performUnlocked(ctx, c, at, guest, own, func(own *proxmox.Owned) error {
			if err := checkIdle(ctx, c, own.Config(), w.tasks); err != nil {
				return err
			}
			err := call(own)
			// In two cases the next attempt must check the running tasks, because the guest's lock would not show
			// them: an operation has released the lock but still runs, or the task of this call has not taken the
			// lock yet.
			wasLocked := apierrors.IsLocked(err) && !apierrors.IsLockTimeout(err)
			w.tasks = wasLocked || (checksTasks && apierrors.IsLostResponse(err))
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

// checkIdle returns errBusy if a backup, migration or rollback has locked the guest. If tasks is set, it also checks
// the node's running tasks for such an operation.
func checkIdle(ctx context.Context, c *proxmox.Client, config *guestconfig.Config, tasks bool) (err error) {
	var operations proxmox.Operations
	if tasks && !proxmox.IsOperationLock(config.Lock()) {
		operations, err = c.Operations(ctx, config.Node)
	}
	if operations.Affects(config.VMID, config.Lock()) {
		return errBusy
	}
	return err
}

// PerformIdle calls [PerformAt] once no backup, migration or rollback is running on the guest.
func PerformIdle(
	ctx context.Context, c *proxmox.Client, at limiter.Site, guest proxmox.Guest, own *proxmox.Owned, progress func(string), call func(*proxmox.Owned) error,
) (*guestconfig.Config, error) {
	used, err := idleWait{tasks: true, progress: progress}.perform(ctx, c, at, guest, own, call)
	return used.Config(), err
}
