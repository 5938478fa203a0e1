package guestapply

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/gueststate"
)

// This file has the steps of an apply that start or stop a guest, and need several parts for that.

// StartConfigured starts a new guest that has all of its settings and volumes, if it is to run.
func (a *Apply) StartConfigured(ctx context.Context) error {
	a.Creation.releaseRoom()
	err := a.startNew(ctx)
	a.Creation.recordStart(err)
	return err
}

// startNew sets a new guest's initial power state, then configures HA and replication.
func (a *Apply) startNew(ctx context.Context) error {
	a.Volumes.recordCreated()
	if err := a.startWithServices(ctx); err != nil {
		return err
	}
	if a.Creation.hasNamesake {
		if err := a.Turn.expectReady(ctx); err != nil {
			return err
		}
	}
	if mayReboot := !a.State.Provisioned() && a.Decided.Restarts; !mayReboot && len(a.Volumes.remainingSizes()) == 0 {
		return nil
	}
	// An earlier run has started the guest, so changes may be pending. The proofs of ownership are dropped, because a
	// reboot makes the PVE configuration in them outdated.
	a.Permission.Forget()
	if _, err := a.rebootIfPending(ctx); err != nil {
		return err
	}
	return a.Volumes.growRemaining(ctx)
}

func (a *Apply) startWithServices(ctx context.Context) error {
	a.Undo.honorStop(ctx)
	if err := a.Undo.clearHAError(ctx); err != nil {
		return err
	}
	if a.Undo.owesStart {
		a.Undo.returnWhileDown(ctx)
	}
	if err := a.Power.start(ctx); err != nil {
		return err
	}
	if err := a.applyServices(ctx); err != nil {
		return err
	}
	return a.Location.returnToNode(ctx)
}

// applyServices configures HA and replication, once the update's record has what that creates.
func (a *Apply) applyServices(ctx context.Context) error {
	if a.Notes.lacksServices() {
		if err := a.Config.writeRecord(ctx); err != nil {
			return err
		}
	}
	return a.Services.apply(ctx)
}

// BringUp applies the planned power state to an updated guest, unless that state is stopped, and then configures HA and
// replication. If changes are pending, it reboots the guest if the plan allows that, and otherwise warns about them. It
// then grows the volumes that were pending. A VM that is to be paused is paused last, because PVE does not reboot a
// paused VM.
func (a *Apply) BringUp(ctx context.Context) (restarted bool, err error) {
	want, changesPower := a.Plan.Power(), guests.ChangesPower(a.Plan, a.State)
	pausesLast := changesPower && want == guests.PowerPaused && a.Decided.Restarts
	if changesPower && want != guests.PowerStopped && !pausesLast {
		if err := a.Power.Set(ctx, lifecycle.PowerState(want)); err != nil {
			return false, err
		}
	}
	if err := a.applyServices(ctx); err != nil {
		return false, err
	}
	if err := a.Location.returnToNode(ctx); err != nil {
		return false, err
	}
	if restarted, err = a.rebootIfPending(ctx); err != nil {
		return restarted, err
	}
	if err := a.Volumes.growRemaining(ctx); err != nil || !pausesLast {
		return restarted, err
	}
	return restarted, a.Power.Set(ctx, lifecycle.PowerPaused)
}

func (a *Apply) rebootIfPending(ctx context.Context) (restarted bool, err error) {
	if err := a.Permission.readLatest(ctx); err != nil {
		return false, err
	}
	waiting := append(a.Latest.PendingKeys(), a.NextBoot.cloudInit.SortedKeys()...)
	if !slices.ContainsFunc(a.Kind.RebootsFor(a.Plan, waiting), a.Power.restartsFor) {
		a.Power.warnOfPending(waiting)
		return false, nil
	}
	if err := a.Turn.takeToReboot(ctx); err != nil {
		return false, err
	}
	if err := a.restart(ctx); err != nil {
		return false, err
	}
	a.Power.RecordStarted()
	a.NextBoot.forget()
	if err := a.Permission.readLatest(ctx); err != nil {
		return true, err
	}
	return true, stillPending(waiting, a.Latest)
}

// restart reboots the guest. Pending volumes that have to grow are grown while the guest is down, so that it boots with
// their full size. That is skipped during an unfinished create or a reinstall, because their progress is recorded in
// the ownership marker and must not be overwritten. It is also skipped if HA would force that stop unasked.
func (a *Apply) restart(ctx context.Context) error {
	mayStop := a.Power.Options(ctx).ForceStop || !a.Kind.IsForcedByHA(a.State)
	growsWhileDown := len(a.Volumes.remainingSizes()) > 0 && mayStop
	if !growsWhileDown || !a.State.Provisioned() || a.Decided.Rebuild.Runs() {
		return a.reboot(ctx)
	}
	return a.whileStopped(ctx, a.Volumes.growRemaining, a.Power.boot)
}

func (a *Apply) reboot(ctx context.Context) error {
	if a.isServing() {
		if err := a.Undo.begin(ctx); err != nil {
			return err
		}
	}
	return lifecycle.Restart(ctx, a.Client, a.Guest, a.Power.Options(ctx))
}

// stillPending returns an error if changes are still pending after a reboot. PVE only logs the pending changes that it
// fails to apply.
func stillPending(before []string, after *guestconfig.Config) error {
	left := slices.DeleteFunc(after.PendingKeys(), func(key string) bool { return !slices.Contains(before, key) })
	if len(left) == 0 {
		return nil
	}
	return fmt.Errorf("it was rebooted, but Proxmox VE could not apply the pending change of %s: the log of its start task has the cause", strings.Join(left, ", "))
}

// ChangeStopped stops a running guest, calls the function change, and starts the guest again even if change fails or
// times out.
func (a *Apply) ChangeStopped(ctx context.Context, change func(context.Context) error) error {
	return a.whileStopped(ctx, change, a.startWithServices)
}

func (a *Apply) whileStopped(ctx context.Context, change, start func(context.Context) error) error {
	if err := a.Turn.Take(ctx); err != nil {
		return err
	}
	if err := a.Services.removeAllJobs(ctx); err != nil { // Removing the jobs takes up to a minute, so it comes before the shutdown.
		return err
	}
	if err := a.Permission.checkGuestState(ctx, a.Power.Options(ctx).Steps(gueststate.Restart)); err != nil {
		return err
	}
	err := a.Undo.begin(ctx)
	if err != nil {
		return err
	}
	if err = a.Power.Set(ctx, lifecycle.PowerStopped); err == nil {
		a.NextBoot.forget()
		err = change(ctx)
	} else if ctx.Err() != nil {
		return err // The shutdown may still succeed, so the guest has to stay marked as unfinished.
	}
	if err != nil {
		var cancel context.CancelFunc
		ctx, cancel = a.Deadline.Afterwards(ctx)
		defer cancel()
	}
	return errors.Join(err, start(ctx))
}
