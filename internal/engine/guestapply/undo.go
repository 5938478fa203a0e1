package guestapply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// Undo is the part of an update that answers for a running guest which the update takes down. Until the guest is back,
// the update's record owes it a start or a wait, and has the values that it ran with. So a later apply starts the guest
// or waits for it, and can still undo the update, if this one is killed or fails.
type Undo struct {
	*Shared
	Deadline   *Deadline
	Permission *Permission
	Power      *Power
	Notes      *Notes
	NextBoot   *NextBoot
	Location   *Location
	Config     *Config
	Volumes    *Volumes
	Turn       *Turn
	Readiness  *Readiness

	// owesStart is set once this apply or an earlier one has begun to take the guest down.
	owesStart bool
	// isMarked is set if the marker says so.
	isMarked bool
	// hasEnded is set once the marker is closed again.
	hasEnded bool
	// isLeftOpen is set if the guest runs, and the record still owes it a wait, or a start in case it powers off.
	isLeftOpen bool
	// undone is what the undo has changed.
	undone putBackResult
}

// findOutTimeout limits the reads that tell whether a failed update has left its guest down.
const findOutTimeout = 30 * time.Second

// begin is called before a running guest goes down.
func (u *Undo) begin(ctx context.Context) error {
	isWritten := false
	err := u.Config.Write(ctx, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		marker, _ := config.Marker()
		recordsReinstall := marker.WasFinished() && !marker.IsReopened()
		if isFenced := u.isMarked && !marker.IsReopened(); isFenced || recordsReinstall {
			return proxmox.ConfigUpdate{}, nil
		}
		isWritten = true
		return u.Notes.owing(config, func(record *records.Update) { record.OwesStart, record.ShutdownAt = true, 0 })
	})
	if apierrors.IsPermission(err) { // A token may reboot a guest whose notes it may not edit.
		err = u.Permission.readLatest(ctx)
		isWritten = err == nil && u.isReopened()
	}
	u.owesStart, u.isMarked = u.owesStart || err == nil, u.isMarked || isWritten
	u.Power.expectUndo(u.owesStart)
	return err
}

// resume takes over the restart that an earlier apply has begun, if the marker shows one.
func (u *Undo) resume(marker records.Marker) {
	if isShown := u.Unprovisioned || u.Notes.prior.IsOpen; isShown && marker.IsReopened() && !u.Decided.Rebuild.Runs() {
		u.owesStart, u.isMarked = true, true
		u.Power.expectUndo(true)
	}
}

// honorStop cancels the start that is owed since a shutdown has timed out, if somebody has stopped the guest since.
func (u *Undo) honorStop(ctx context.Context) {
	since := u.Notes.inherited(u.lastRead()).ShutdownAt
	isStillDown := u.Unprovisioned || u.State.Status() == guests.PowerStopped
	if since != 0 && isStillDown && lifecycle.WasStoppedSince(ctx, u.Client, u.Guest, time.Unix(since, 0)) {
		u.owesStart = false
		u.Power.keepStopped()
	}
}

// settle ends the restart. It gets the update's error, which may be nil, and undoes an update that has broken the guest.
func (u *Undo) settle(update context.Context, cause error) error {
	switch {
	case cause == nil:
		u.warnOfLateShutdown()
		return u.end(update)
	case u.Deadline.isInterrupted(), !u.owesStart && !u.hasFailedWait():
		return cause
	}
	ctx, cancel := u.Deadline.Afterwards(update)
	defer cancel()
	if !u.owesStart {
		return u.settleWait(update, ctx, cause)
	}
	isUp, err := u.isUp(ctx)
	mayStillStop := update.Err() != nil && !u.Power.Started
	switch {
	case err != nil, isUp && mayStillStop, u.isCalledOff(), u.isLockedByOwnTask(cause):
		return cause
	case errors.Is(cause, lifecycle.ErrStopped) && lifecycle.WasStoppedOnPurpose(ctx, u.Client, u.Guest):
	case errors.Is(cause, lifecycle.ErrCrashes): // It needs no stop, which HA would end with an error if it failed.
		return u.undo(update, cause, false)
	case !isUp, u.rollsBack(cause):
		return u.undo(update, cause, isUp)
	case apierrors.IsStillRunning(cause):
		u.keepStartOwed(ctx, cause)
		return cause
	case u.keepsWaitOwed(ctx, cause):
		return cause
	}
	return cmp.Or(u.end(ctx), cause)
}

// isUp reads whether the guest is up, once no start is under way.
func (u *Undo) isUp(ctx context.Context) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, findOutTimeout)
	defer cancel()
	u.Permission.Forget()
	if err := u.Permission.readLatest(ctx); err != nil {
		return false, err
	}
	if u.Power.Started { // A hung VM that has started looks like one that is starting.
		status, err := u.Client.Status(ctx, u.Kind.Kind, u.Guest.Node, u.Guest.VMID)
		return status.IsUp(), err
	}
	status, err := lifecycle.AwaitStart(ctx, u.Client, u.Guest)
	return status.IsUp(), err
}

// isReopened reports whether the marker was reopened when the guest was last read.
func (u *Undo) isReopened() bool {
	marker, _ := u.Latest.Marker()
	return marker.IsReopened()
}

// isCalledOff reports whether the guest is to stay down: the plan says so, or a fence has closed its marker.
func (u *Undo) isCalledOff() bool {
	isFenced := u.isMarked && !u.isReopened()
	stops := guests.Stops(u.Plan, u.State) || guests.HAPower(u.Plan) == guests.PowerStopped
	return isFenced || stops
}

// isLockedByOwnTask reports whether a task that has outlasted the update, such as a volume's move, still locks the guest.
func (u *Undo) isLockedByOwnTask(cause error) bool {
	_, isRunning := errors.AsType[*apierrors.InterruptedError](cause)
	return isRunning && u.Latest.Lock() != ""
}

// rollsBack reports whether on_wait_timeout asks for the undo of an update whose guest runs.
func (u *Undo) rollsBack(cause error) bool {
	_, isNotReady := errors.AsType[*WaitError](cause)
	return isNotReady && u.Plan.Text(guestschema.OnWaitTimeoutName) == guestschema.OnTimeoutRollback
}

// end closes the record of a guest that is back, or that somebody has stopped.
func (u *Undo) end(ctx context.Context) error {
	isReopened, wasLeftOpen := u.owesStart && u.isMarked, u.Notes.prior.IsOpen && u.Notes.isOrdinaryUpdate()
	if !isReopened && !wasLeftOpen {
		return nil
	}
	before, err := u.Client.Complete(ctx, u.Guest, nil)
	if err != nil {
		return fmt.Errorf("record in its marker that it runs again: %w", err)
	}
	u.RecordLatest(before)
	u.hasEnded = true
	return nil
}

// undo starts the guest with the values that it ran with. The update may have timed out, and so may the wait for the
// guest, so each step has a timeout of its own.
func (u *Undo) undo(update context.Context, cause error, isUp bool) error {
	u.Turn.HaltGroup("its update failed, and was rolled back")
	u.Power.expectUndo(false)
	result := &undoneError{cause: cause, wasUp: isUp, isMarked: u.isMarked}
	ctx, cancel := u.Deadline.Afterwards(update)
	defer cancel()
	if result.notStarted = u.restart(ctx, result); result.notStarted != nil {
		return result
	}
	if result.notReady = u.awaitReady(ctx); result.notReady != nil && result.unfinished != nil {
		return result // It may still have the values that break it, so the next apply has to find the record open.
	}
	ctx, cancel = u.Deadline.Afterwards(update)
	defer cancel()
	result.unfinished = errors.Join(result.unfinished, u.Turn.TagReady(ctx, ""), u.end(ctx))
	return result
}

// restart stops the guest, puts its values back, and starts it.
func (u *Undo) restart(ctx context.Context, result *undoneError) error {
	if result.wasUp {
		if err := u.Power.forceOff(ctx); err != nil {
			return err
		}
	}
	u.NextBoot.forget()
	u.undone, result.unfinished = u.putBack(ctx)
	result.putBack = u.undone
	u.Volumes.recordUndo(u.undone.detached)
	if result.isFenced = u.isCalledOff(); result.isFenced {
		return errors.New("it was fenced meanwhile")
	}
	if err := u.stopEarlyStart(ctx); err != nil {
		return err
	}
	return u.startAgain(ctx, result)
}

// startAgain starts the guest on its own node, also if HA has given up on it.
func (u *Undo) startAgain(ctx context.Context, result *undoneError) error {
	if err := lifecycle.ClearHAError(ctx, u.Client, u.Guest, u.Power.Options(ctx)); err != nil {
		result.isInHAError = true
		return err
	}
	u.returnWhileDown(ctx)
	if err := u.start(ctx); err != nil {
		return err
	}
	result.unfinished = errors.Join(result.unfinished, u.Location.returnToNode(ctx))
	return nil
}

// start starts the guest, and a container twice if necessary. PVE reports a container's failed start before its systemd
// unit has ended. A start in between does nothing, and fails once the unit is gone.
func (u *Undo) start(ctx context.Context) error {
	err := u.Power.Set(ctx, lifecycle.PowerRunning)
	if task, hasFailed := errors.AsType[*apierrors.TaskError](err); hasFailed && task.UPID.Type == "vzstart" && !u.writes().Has(proxmox.OpHA) {
		return u.Power.Set(ctx, lifecycle.PowerRunning)
	}
	return err
}

// awaitReady waits for the guest as it is with its earlier values, which may lack the planned addresses or agent.
func (u *Undo) awaitReady(ctx context.Context) error {
	if err := u.Permission.readLatest(ctx); err != nil {
		return err
	}
	u.expectEarlierState()
	if err := u.Readiness.Wait(ctx); err != nil {
		return err
	}
	return u.Turn.AwaitReady(ctx)
}

// saveTo writes the result of the restart into the state of a failed update, because the next plan may have no refresh.
func (u *Undo) saveTo(state settings.Document) {
	if u.earlierState.Values != nil {
		maps.Copy(state.Values, u.earlierState.Values)
		u.Kind.Report(state, u.Latest, nil, false)
		state.SetStatus(u.Power.Status())
	}
	if u.hasEnded {
		state.Values["provisioned"] = types.BoolValue(true)
	}
}

// saveRecordTo completes the state of a failed update with what its record has.
func (u *Undo) saveRecordTo(state settings.Document) {
	if u.Latest != nil {
		u.Kind.ManageAgain(state, u.Notes.withdrawn(), u.Latest)
	}
	u.Notes.saveTo(state, u.isLeftOpen || (u.Notes.prior.IsOpen && !u.hasEnded))
}
