package guestapply

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// This file has the endings of a failed update whose guest runs, and after which the record stays open.

// hasFailedWait reports whether the wait of an ordinary update has failed.
func (u *Undo) hasFailedWait() bool {
	return u.Readiness.hasFailed && u.Notes.isOrdinaryUpdate() && !u.isCreation()
}

// resumeAfterCrash takes over the start of a guest that has stopped by itself while it was owed a wait.
func (u *Undo) resumeAfterCrash(ctx context.Context, config *guestconfig.Config) error {
	owed := config.Update()
	hasCrashed := owed.OwesWait && !owed.OwesStart && u.State.Status() == guests.PowerStopped
	if !hasCrashed || u.Notes.prior.IsOpen || !u.Notes.isOrdinaryUpdate() {
		return nil
	}
	return u.begin(ctx)
}

// lateShutdownLimit is how long after a shutdown's beginning a guest that still runs may yet follow it.
const lateShutdownLimit = time.Hour

// warnOfLateShutdown warns if the record of a shutdown that has timed out is closed without a restart.
func (u *Undo) warnOfLateShutdown() {
	began := u.Notes.inherited(u.lastRead()).ShutdownAt
	isRecent := began != 0 && u.Client.Clock.Now().Sub(time.Unix(began, 0)) < lateShutdownLimit
	if isRecent && !u.Power.Started && u.Power.Status() == guests.PowerRunning {
		u.Diags.AddWarning("A guest may still power off, and is then not started",
			"An earlier apply has asked "+u.Kind.Describe(u.State)+" to shut down, which timed out, and this apply does not restart it. "+
				`If it is still shutting down, start it afterwards, or set power = "running" and enforce_power.`)
	}
}

// settleWait is [Undo.settle] for a failed wait of an apply that has not taken the guest down.
func (u *Undo) settleWait(update, ctx context.Context, cause error) error {
	canRollBack, hasStopped := len(u.Notes.inherited(u.lastRead()).Earlier) > 0, errors.Is(cause, lifecycle.ErrStopped)
	if hasStopped {
		canRollBack = canRollBack && !lifecycle.WasStoppedOnPurpose(ctx, u.Client, u.Guest)
	}
	switch {
	case canRollBack && (hasStopped || u.rollsBack(cause)):
		if err := u.begin(ctx); err != nil {
			return errors.Join(cause, err)
		}
		return u.undo(update, cause, !hasStopped)
	case u.keepsWaitOwed(ctx, cause):
		return cause
	}
	return cmp.Or(u.end(ctx), cause)
}

// keepsWaitOwed records that the next apply has to wait again, and reports whether it does. A member of a rolling update
// group has a tag for that, which the other members can see.
func (u *Undo) keepsWaitOwed(ctx context.Context, cause error) bool {
	_, isWait := errors.AsType[*WaitError](cause)
	isTolerated := isWait && u.Deadline.onlyWarns()
	isOver := errors.Is(cause, lifecycle.ErrStopped) || u.Notes.isReverted()
	if !u.hasFailedWait() || isTolerated || isOver || u.Turn.IsNotReady() {
		return false
	}
	u.leaveOpen(ctx, func(config *guestconfig.Config, record *records.Update) {
		changed := differingKeys(config, record.Earlier)
		maps.DeleteFunc(record.Earlier, func(key, _ string) bool { return !slices.Contains(changed, key) })
		if !u.owesStart && !record.OwesWait { // The apply has started a stopped guest, which ran with nothing.
			record.Earlier = nil
		}
		record.OwesStart, record.OwesWait = false, true
	})
	return true // If that write has failed, the marker stays reopened, and the next apply waits too.
}

// keepStartOwed records that a shutdown has timed out. The guest may still power off, and the next apply then starts it.
func (u *Undo) keepStartOwed(ctx context.Context, cause error) {
	if errors.Is(cause, lifecycle.ErrLeftDisabled) {
		return // With the time of the shutdown, the next apply would take HA's state for an operator's stop.
	}
	if task, isKnown := errors.AsType[*apierrors.TaskError](cause); isKnown && u.isMarked {
		u.leaveOpen(ctx, func(_ *guestconfig.Config, record *records.Update) { record.ShutdownAt = task.UPID.Start.Unix() })
	}
}

// leaveOpen edits the record. The update has failed already, so an error adds nothing that the user could act on.
func (u *Undo) leaveOpen(ctx context.Context, edit func(*guestconfig.Config, *records.Update)) {
	u.isLeftOpen = u.Config.Write(ctx, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		return u.Notes.owing(config, func(record *records.Update) { edit(config, record) })
	}) == nil
}
