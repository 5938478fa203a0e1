package guestapply

import (
	"context"
	"errors"
	"time"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/rolling"
)

// Deadline is the part of an apply that limits its time, and gives a cleanup time of its own.
type Deadline struct {
	*Shared

	// timeout limits the duration of the operation.
	timeout time.Duration
	// suspendable is the apply's context if its timeout can be suspended. Otherwise it is nil.
	suspendable *rolling.Deadline
	// interrupted is closed if the user interrupts the run.
	interrupted <-chan struct{}
	// member is the guest in its rolling update group, which notices if the guest's node goes down. It may be nil.
	member *rolling.Member
	// failsOnTimeout is set during the steps in which a timeout fails the creation of a guest, regardless of
	// on_wait_timeout.
	failsOnTimeout bool
	// stoppedWaiting is set if the apply has ended while one of its PVE tasks was still running. That task may still
	// take effect.
	stoppedWaiting bool
}

// Extend lengthens the apply's timeout, for a step that has a timeout of its own. It must be called before [Apply.Run].
func (d *Deadline) Extend(by time.Duration) { d.timeout += by }

// FailOnTimeout sets whether a timeout fails the creation of a guest from now on, regardless of on_wait_timeout.
func (d *Deadline) FailOnTimeout(fails bool) { d.failsOnTimeout = fails }

// onlyWarns reports whether a timeout is no reason to fail. By default that holds for a creation, which an error would
// taint.
func (d *Deadline) onlyWarns() bool {
	policy := d.Managed.Text(guestschema.OnWaitTimeoutName)
	warns := policy == guestschema.OnTimeoutWarn || (policy == "" && d.isCreation())
	return warns && !d.failsOnTimeout
}

// begin returns the apply's context, with its timeout. For a member of a rolling update group and for a VM's
// reinstall, the timeout can be suspended.
func (d *Deadline) begin(ctx context.Context) (context.Context, context.CancelFunc) {
	d.interrupted = ctx.Done()
	if guests.PolicyOf(d.Plan).Group == "" && (!d.Decided.Rebuild.Runs() || d.Kind.Kind != guestconfig.KindVM) {
		return context.WithTimeout(ctx, d.timeout)
	}
	deadline, cancel := rolling.WithTimeout(ctx, d.timeout)
	d.suspendable = deadline
	return deadline, cancel
}

// Suspend stops the apply's timeout until resume is called, if it can be suspended.
func (d *Deadline) Suspend() (resume func()) {
	if d.suspendable == nil {
		return func() {}
	}
	return d.suspendable.Suspend()
}

// isInterrupted reports whether the user has interrupted the run.
func (d *Deadline) isInterrupted() bool {
	select {
	case <-d.interrupted:
		return true
	default:
		return false
	}
}

// watchNodeOf makes each later cleanup end if the member's node goes down during its turn.
func (d *Deadline) watchNodeOf(member *rolling.Member) { d.member = member }

// recordFailure records whether the apply's error has left a task running.
func (d *Deadline) recordFailure(err error) {
	d.stoppedWaiting = errors.As(err, new(*apierrors.InterruptedError))
}

// HasLeftTask reports whether a task of the failed apply may still change the guest.
func (d *Deadline) HasLeftTask() bool { return d.stoppedWaiting }

// rollbackTimeout returns how long a guest may take to become ready after a rollback.
func (d *Deadline) rollbackTimeout() time.Duration {
	policy := guests.PolicyOf(d.Plan)
	return max(d.timeout, policy.ReadyTimeout) + policy.Pause
}

// Afterwards returns a context with a new timeout, to clean up after ctx has timed out. The new context still ends if
// the run is interrupted, or if the guest's node goes down during the guest's turn in a rolling update.
func (d *Deadline) Afterwards(ctx context.Context) (context.Context, context.CancelFunc) {
	const least = 5 * time.Minute
	again, cancel := context.WithTimeout(proxmox.Recovering(context.WithoutCancel(ctx)), max(d.rollbackTimeout(), least))
	var nodeDown <-chan struct{}
	if d.member != nil {
		nodeDown = d.member.NodeDown()
	}
	go func() {
		select {
		case <-d.interrupted:
		case <-nodeDown:
		case <-again.Done():
		}
		cancel()
	}()
	return again, cancel
}
