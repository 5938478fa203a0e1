package guestapply

import (
	"context"
	"errors"
	"slices"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/rolling"
)

// A rebuild gives a guest another system in place: it is the reinstall or the restore of a VM or a container. This file
// has the order of its phases, and decides how a failure ends. A [Rebuilder] has the mechanics of one kind of guest.
//
// While a rebuild is unfinished, a record shows that, and whether the guest ran. A VM has it in its marker. A container has
// it in the notes of its holder, if it needs one, and once it is created again in its own marker. Each plan shows such a
// rebuild. After a kill or an interrupt, the next apply goes on from where the guest is. If the configuration was
// reverted, it goes back instead, unless the guest is past its point of no return. A task of the killed run goes on in
// Proxmox VE, so that apply first waits for it.
//
//	phase       a kill leaves                                        a failure ends with
//	Staging     The guest runs as it was. Beside it are new disks,   The abort. A reinstall that has only run out of
//	            a temporary VM, or the holder.                       time keeps its copy for the next apply.
//	Exchanging  The guest may be stopped. A VM has its old disks or  The abort. A container that is destroyed is past
//	            its new ones. A container has given its kept         its point of no return, and waits for the next
//	            volumes to the holder, and may be destroyed.         apply.
//	Starting    The guest has the new system, and maybe not all of   The abort for a VM. A container waits for the
//	            its settings. A VM's old disks are unused disks.     next apply.
//	Proving     The new system runs, and was not seen ready.         The abort for a VM that is restored, or ran and has
//	            A VM's old disks are still unused disks.             reinstall.rollback. Any other guest runs on.
//	Committing  A VM's point of no return: Proxmox VE goes on to     The next apply, which only finishes.
//	            delete the old disks. The record is removed in the
//	            same request, and that is all for a container.
//
// The abort gives the guest its old volumes, starts it if it ran, deletes what the rebuild has created, and then removes
// the record. If the old system does not start, the abort also puts back the settings that the apply has written. A kill
// during the abort leaves what the table says for the phase whose step was being taken back.
//
// These cases differ from the table:
//
//   - A system that an earlier run has put in place may have been in use since. Only reinstall.rollback gives it up.
//   - An apply that only finishes a rebuild, or takes one back, keeps what the guest has once it is past Exchanging.
//   - A halted rolling update rolls no guest back that it has started.
//   - A guest that has not shut down in time may still power off, so its abort leaves the record.
//   - A shutdown or a destroy that outlasts the apply's timeout counts as a kill.

// Phase is a part of a rebuild.
type Phase int

// The phases of a rebuild, in their order.
const (
	Staging Phase = iota
	Exchanging
	Starting
	Proving
	Committing
)

// A Rebuilder has the mechanics of a rebuild for one kind of guest. Each step skips what an earlier run has done.
type Rebuilder interface {
	// Progress cleans up after earlier runs, and reports whether one of them has given the guest a new system.
	Progress(ctx context.Context) (hasNewSystem bool, _ error)
	// Stage prepares the new system while the guest runs.
	Stage(ctx context.Context) error
	// Exchange stops the guest, and gives it the new system.
	Exchange(ctx context.Context) error
	// Serve configures and starts the guest, and waits until it is ready.
	Serve(ctx context.Context) error
	// Commit deletes what is left of the old system, and removes the record.
	Commit(ctx context.Context) error
	// Abort gives the guest its old volumes after a failure in a phase. It returns [ErrNoReturn] if they are gone.
	Abort(ctx context.Context, failed Phase) (Aborted, error)
}

// Aborted is a guest that has its old volumes again.
type Aborted struct {
	// OwesStart is set if the guest ran before the rebuild, which may have stopped it.
	OwesStart bool
	// Close deletes what the rebuild has created, and removes the record. It is nil if the record has to stay.
	Close func(context.Context) error
}

// ErrNoReturn reports a rebuild that is past its point of no return.
var ErrNoReturn = errors.New("the old system is gone")

// Outcome tells the resource what to save after a rebuild. Whether that is the plan depends on the diagnostics, as after
// any update.
type Outcome struct {
	// Phase is the last one that has begun.
	Phase Phase
	// IsFinished is the result of [Apply.Run].
	IsFinished bool
	// IsOpen is set if a failure has left the rebuild to a later apply.
	IsOpen bool
}

// RunRebuild is [Apply.Run] for a rebuild.
func (a *Apply) RunRebuild(ctx context.Context, guest Rebuilder) Outcome {
	outcome := Outcome{IsOpen: true}
	outcome.IsFinished = a.Run(ctx, func(ctx context.Context) error {
		if err := a.clearErrorOfRebuild(ctx); err != nil {
			return err
		}
		hadNewSystem, err := guest.Progress(ctx)
		if err != nil {
			return err
		}
		if outcome.Phase, err = a.advance(ctx, guest); err == nil {
			outcome.IsOpen = false
			return nil
		}
		if !a.countsAsKill(outcome.Phase, err) && a.goesBack(outcome.Phase, hadNewSystem, err) {
			outcome.IsOpen, err = a.abort(ctx, guest, outcome.Phase, err)
		}
		return err
	})
	return outcome
}

// advance runs the phases, and returns the last one that has begun.
func (a *Apply) advance(ctx context.Context, guest Rebuilder) (Phase, error) {
	if err := guest.Stage(ctx); err != nil {
		return Staging, err
	}
	if err := guest.Exchange(ctx); err != nil {
		return Exchanging, err
	}
	switch err := guest.Serve(ctx); {
	case err == nil:
		return Committing, guest.Commit(ctx)
	case a.mayHaveStarted(ctx):
		return Proving, err
	default:
		return Starting, err
	}
}

// mayHaveStarted reports whether the new system has run. A start that has failed or timed out may still have worked.
func (a *Apply) mayHaveStarted(expired context.Context) bool {
	if a.Power.Started || a.Deadline.isInterrupted() {
		return a.Power.Started
	}
	ctx, cancel := a.Deadline.Afterwards(expired)
	defer cancel()
	isUp, err := a.Undo.isUp(ctx)
	return isUp || err != nil
}

// endingTasks are the types of the tasks that stop or destroy a guest.
var endingTasks = []string{"qmshutdown", "qmstop", "vzshutdown", "vzstop", "vzdestroy"}

// countsAsKill reports whether the apply leaves the guest as it is after a failure.
func (a *Apply) countsAsKill(failed Phase, cause error) bool {
	running, hasLeftTask := errors.AsType[*apierrors.InterruptedError](cause)
	switch {
	case a.Deadline.isInterrupted():
		return true
	case !hasLeftTask:
		return false
	case failed == Staging:
		return !a.Decided.Rebuild.Restores() // Nothing would prove that a restore was complete.
	}
	return failed == Exchanging && slices.Contains(endingTasks, running.UPID.Type)
}

// goesBack reports whether a failure ends with the abort: see the table's last column, and the cases below it.
func (a *Apply) goesBack(failed Phase, hadNewSystem bool, cause error) bool {
	rebuild := a.Decided.Rebuild
	switch {
	case failed <= Exchanging:
		return true
	case failed == Committing, !rebuild.Exchanges(), rebuild.Returns():
		return false
	case a.rollsBackReinstall() && !a.DiskSwap.wasStopped:
		return !rolling.Halts(cause)
	}
	return !hadNewSystem && (failed == Starting || rebuild.Restores())
}

// rollsBackReinstall reports whether reinstall.rollback applies.
func (a *Apply) rollsBackReinstall() bool {
	return !a.Decided.Rebuild.Restores() && guests.RollsBack(a.Plan)
}

// abort leaves the guest as it was before the rebuild. It returns whether the record stays, and the apply's error. The
// apply may have timed out, and so may the wait for the old system, so each step has a timeout of its own.
func (a *Apply) abort(expired context.Context, guest Rebuilder, failed Phase, cause error) (isOpen bool, _ error) {
	ctx, cancel := a.Deadline.Afterwards(expired)
	defer cancel()
	aborted, err := guest.Abort(ctx, failed)
	if errors.Is(err, ErrNoReturn) {
		return true, cause
	}
	if a.Turn.hasTakenTurn {
		a.Turn.HaltGroup("its " + a.Decided.Rebuild.Noun() + " failed, and was rolled back")
	}
	result := &abortedError{cause: cause, failed: failed, notBack: err}
	if err == nil && aborted.OwesStart && guests.MayRun(a.Plan) {
		a.startOldSystem(ctx, result)
	}
	if result.notBack == nil {
		result.notBack = a.Services.restore(ctx)
	}
	if mayStillStop := apierrors.IsStillRunning(cause); mayStillStop || result.notBack != nil || aborted.Close == nil {
		return true, result.asError()
	}
	ctx, cancel = a.Deadline.Afterwards(expired)
	defer cancel()
	result.notClosed = aborted.Close(ctx)
	if failed >= Starting && !a.Decided.Rebuild.Restores() { // The other members of its group then do not try this source.
		result.notClosed = errors.Join(result.notClosed, a.Turn.TagReady(ctx, a.Decided.Rebuild.Digest))
	}
	return result.notClosed != nil, result.asError()
}

// startOldSystem starts a guest that has its old volumes, and waits for it. A system that is to be restored is often
// broken, so only a rollback and a rolling update wait.
func (a *Apply) startOldSystem(ctx context.Context, result *abortedError) {
	hasNewSettings, waits := result.failed >= Starting, a.Turn.IsNotReady() || (a.rollsBackReinstall() && result.failed >= Starting)
	a.Power.expectUndo(hasNewSettings)
	result.notBack = a.Undo.startAgain(ctx, &result.undone)
	a.Power.expectUndo(false)
	if result.notBack == nil && waits {
		result.notReady = a.awaitOldSystem(ctx, !hasNewSettings)
	}
	isDown := result.notBack != nil || errors.Is(result.notReady, lifecycle.ErrStopped) || errors.Is(result.notReady, lifecycle.ErrCrashes)
	if !isDown || !hasNewSettings {
		result.runs = !isDown
		return
	}
	ctx, cancel := a.Deadline.Afterwards(ctx)
	defer cancel()
	result.notBack, result.notReady = a.Undo.restart(ctx, &result.undone), nil
	if result.runs = result.notBack == nil; result.runs && waits {
		result.notReady = a.awaitOldSystem(ctx, true)
	}
}

// awaitOldSystem waits until the guest is ready. With its earlier settings, it may lack the planned addresses or agent.
func (a *Apply) awaitOldSystem(ctx context.Context, hasEarlierSettings bool) error {
	ctx, cancel := context.WithTimeout(ctx, a.Deadline.rollbackTimeout())
	defer cancel()
	if hasEarlierSettings {
		return a.Undo.awaitReady(ctx)
	}
	if err := a.Readiness.Wait(ctx); err != nil {
		return err
	}
	return a.Turn.AwaitReady(ctx)
}

// clearErrorOfRebuild lets HA start a guest on which it has given up during an earlier run's rebuild.
func (a *Apply) clearErrorOfRebuild(ctx context.Context) error {
	if !a.Decided.ClearsHAError {
		return nil
	}
	a.Permission.Forget()
	return lifecycle.ClearHAError(ctx, a.Client, a.Guest, a.Power.Options(ctx))
}
