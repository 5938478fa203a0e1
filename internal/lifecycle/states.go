package lifecycle

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/gueststate"
	"terraform-provider-proxmox/internal/proxmox/limiter"
)

// Steps returns the given operations as [gueststate.Steps]. The steps may force the guest to stop if ForceStop is set
// or ShutdownTimeout is zero.
func (o PowerOptions) Steps(operations ...gueststate.Operation) gueststate.Steps {
	return gueststate.Steps{Operations: operations, MayForce: o.ForceStop || o.ShutdownTimeout == 0}
}

// StopOperation returns how [Stop] stops a guest with these options: at once, or with a graceful shutdown.
func (o PowerOptions) StopOperation() gueststate.Operation {
	if o.ShutdownTimeout == 0 {
		return gueststate.Stop
	}
	return gueststate.Shutdown
}

// RestartOperation returns how [Restart] restarts a guest: with PVE's reboot call, or with a stop and a start. The
// reboot call does not support a timeout of zero, never forces a VM to stop, and always forces a container to stop.
func (o PowerOptions) RestartOperation(kind guestconfig.Kind) gueststate.Operation {
	if o.ShutdownTimeout > 0 && (o.ForceStop || kind == guestconfig.KindVM) {
		return gueststate.Reboot
	}
	return gueststate.Restart
}

// ReadState reads the status of the guest that config belongs to, and returns the guest's lock, HA state and QEMU
// state.
func ReadState(ctx context.Context, c *proxmox.Client, config *guestconfig.Config) (gueststate.Found, error) {
	status, err := c.Status(ctx, config.Kind, config.Node, config.VMID)
	return c.StateOf(ctx, proxmox.Guest{Kind: config.Kind, VMID: config.VMID, Node: config.Node}, status), err
}

// AwaitState waits until the guest's lock, HA state and QEMU state allow the steps, and returns a proof of ownership
// for the next change together with these states. It returns a [*gueststate.RefusedError] or a [*StaleLockError] for a
// state that does not end by itself. The argument own is an unused proof of ownership, or nil.
func AwaitState(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned, steps gueststate.Steps) (*proxmox.Owned, gueststate.Found, error) {
	needsStatus := steps.DependOnHA(guest.GuestKind()) || steps.DependOnQEMU(guest.GuestKind())
	var watch stateWatch
	var awaited gueststate.Judgment
	for pause := pollInterval / 4; ; pause, own = min(2*pause, maxIdlePollInterval), nil {
		var found gueststate.Found
		var err error
		if own == nil {
			if own, err = c.Gate.Own(ctx, guest); err != nil {
				return nil, found, err
			}
		}
		guest.Node, found = own.Node(), gueststate.Locked(own.Config())
		if needsStatus {
			found, err = ReadState(ctx, c, own.Config())
		}
		isStoppedContainer := found.Kind == guestconfig.KindContainer && !found.IsUp
		switch judged := found.Judge(steps); {
		case apierrors.IsNotFound(err): // The guest has just moved to another node.
		case err != nil:
			return nil, found, err
		case judged.MayEnd():
			if err := watch.check(ctx, c, guest, found, judged); err != nil {
				return nil, found, err
			}
			awaited = judged
		case judged.Err() == nil && awaited.Source == gueststate.HA && isStoppedContainer:
			// After HA has moved a container, it starts the container only in a later round of its manager.
			if err := AwaitHARestart(ctx, c, guest); err != nil {
				return nil, found, err
			}
			awaited = gueststate.Judgment{}
		default:
			return own, found, judged.Err()
		}
		if err := c.Clock.Sleep(ctx, pause); err != nil {
			if found.Lock != "" {
				return nil, found, fmt.Errorf("%w: %w", err, lockOf(guest, found.Lock))
			}
			return nil, found, fmt.Errorf("%w while waiting for %s, because %s. %s", err, guest, awaited.Cause, awaited.Remedy)
		}
	}
}

// stateWatch detects, during a wait for a guest's state to end, that the state will not end by itself.
type stateWatch struct {
	cause string
	since time.Time
	locks lockWatch
	ha    haWatch
}

// check is called at each poll. It returns nil to go on waiting, or the error with which the wait ends.
func (w *stateWatch) check(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, found gueststate.Found, judged gueststate.Judgment) error {
	if judged.Cause != w.cause {
		*w = stateWatch{cause: judged.Cause, since: c.Clock.Now()}
	}
	switch waited := c.Clock.Now().Sub(w.since); {
	case judged.Verdict != gueststate.Wait:
		if waited >= judged.Grace {
			return judged.Err()
		}
	case judged.Source == gueststate.Lock:
		return w.locks.check(ctx, c, guest, found.Lock)
	case judged.Source == gueststate.HA:
		return w.ha.check(ctx, c, guest)
	case waited >= gueststate.RowOf(gueststate.QEMU, found.QEMU).StaleAfter && isProvenIdle(ctx, c, guest, "migrate"):
		judged.Verdict = gueststate.Refuse // A failed migration or snapshot has left the VM in this state.
		return judged.Err()
	}
	return nil
}

// mustWaitError aborts an attempt at a change. [performUnlocked] repeats the attempt once the guest's state allows
// the steps.
type mustWaitError struct{ steps gueststate.Steps }

func (*mustWaitError) Error() string { return "the guest is in a state that has to end first" }

// checkStateAllows returns nil if a guest's state allows the steps. For a state that may end by itself, it returns a
// [*mustWaitError], which makes [performUnlocked] wait and try again.
func checkStateAllows(found gueststate.Found, steps gueststate.Steps) error {
	judged := found.Judge(steps)
	if judged.MayEnd() {
		return &mustWaitError{steps}
	}
	return judged.Err()
}

// performUnlocked is [proxmox.Gate.PerformAt] with handling of locks and other states. If PVE rejects the request
// because the guest is locked, or the function call returns an error of [checkStateAllows], it waits or fails as
// package gueststate prescribes, instead of repeating the request.
func performUnlocked(
	ctx context.Context, c *proxmox.Client, at limiter.Site, guest proxmox.Guest, own *proxmox.Owned, call func(*proxmox.Owned) error,
) (*proxmox.Owned, error) {
	for {
		used, err := c.Gate.PerformAt(ctx, at, guest, own, func(own *proxmox.Owned) error {
			err := call(own)
			if apierrors.IsLocked(err) && !apierrors.IsLockTimeout(err) {
				return cmp.Or(checkStateAllows(gueststate.Locked(own.Config()), gueststate.Only(gueststate.Edit)), err)
			}
			return err
		})
		if err == nil {
			return used, nil
		}
		if wait, mustWait := errors.AsType[*mustWaitError](err); mustWait {
			own, _, err = AwaitState(ctx, c, guest, nil, wait.steps)
		} else {
			own, err = nil, awaitLateVolume(ctx, c, guest, err)
		}
		if err != nil {
			return used, err
		}
	}
}
