package vm

import (
	"context"
	"errors"
	"fmt"

	"terraform-provider-proxmox/internal/engine/guestapply"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/lifecycle/vmreinstall"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/runfacts"
)

// vmRebuild is the [guestapply.Rebuilder] of a VM. Its new disks wait in spare slots, and one write swaps them with the
// old ones. A restore gets them from a temporary VM, and swaps the settings too.
type vmRebuild struct{ *vmApply }

// rebuild reinstalls or restores the VM.
func (a *vmApply) rebuild(ctx context.Context) guestapply.Outcome {
	a.Turn.OnHalt(a.reinstall.unstageEarlier)
	a.RecordProvisioned() // The rebuild starts the VM, and its last write marks it as finished.
	others, vmid := runfacts.Of[gathering](a.Client.Facts), a.Guest.VMID
	if settings.IsNull(a.Plan.Values[guestschema.RollingName]) { // A member would wait for those that wait for its turn.
		others.expect(vmid)
	}
	outcome := a.RunRebuild(ctx, vmRebuild{a})
	others.leave(vmid)
	a.DiskSwap.Room.Release()
	if outcome.IsOpen {
		a.reinstall.leaveOpen(outcome.Phase)
	}
	if outcome.IsOpen || a.Decided.OldDisks == guests.KeepOldDisks {
		a.reinstall.renewFingerprints(context.WithoutCancel(ctx), restoreTimeout)
	}
	return outcome
}

// Progress moves the VM to its node, and destroys the temporary VMs of earlier runs.
func (a vmRebuild) Progress(ctx context.Context) (hasNewSystem bool, _ error) {
	config, err := a.reachTarget(ctx)
	if err != nil {
		return false, err
	}
	rebuild := a.Decided.Rebuild
	begun, _ := vmreinstall.SwapOf(config)
	if rebuild.Returns() && !begun.CanUndo(config) {
		return false, guests.NewChangedError([]string{vmreinstall.ErrCannotUndo.Error()})
	}
	if rebuild.Restores() || (rebuild.Returns() && records.IsBackupSource(begun.Source)) {
		a.Config.RewriteAll()
	}
	if begun.Copies {
		if err := destroyLeftCopies(ctx, a.Client, a.Guest, begun.Swapped(config), a.Diags); err != nil {
			return false, err
		}
	}
	a.reinstall.recordOwedStart(config)
	if rebuild.Restores() {
		if config, err = a.restore.dropOtherRecord(ctx, config); err != nil {
			return false, err
		}
	}
	a.reinstall.recordFound(config)
	return a.reinstall.hadNewDisks(), nil
}

// reachTarget moves the VM to its node, and returns its configuration.
func (a vmRebuild) reachTarget(ctx context.Context) (*guestconfig.Config, error) {
	if err := a.checkAttachedFree(ctx); err != nil {
		return nil, err
	}
	if err := a.Prepare(ctx); err != nil {
		return nil, err
	}
	if err := a.Config.Unprotect(ctx); err != nil {
		return nil, err
	}
	config, err := a.moveToTarget(ctx)
	if err != nil {
		return nil, err
	}
	if begun, _ := vmreinstall.SwapOf(config); records.IsBackupSource(begun.Source) { // A disk may still be on its way from the temporary VM.
		return a.reinstall.awaitTasks(ctx)
	}
	return config, nil
}

// Stage creates the new disks, and uploads a new seed.
func (a vmRebuild) Stage(ctx context.Context) (err error) {
	switch {
	case !a.Decided.Rebuild.Restores():
		err = a.reinstall.stage(ctx)
	case !a.reinstall.hadNewDisks():
		err = a.restore.stageBackup(ctx)
	}
	if err != nil {
		return err
	}
	return a.seed.sendAhead(ctx, a.Guest.Node)
}

// Exchange swaps the staged disks in, or the old ones back.
func (a vmRebuild) Exchange(ctx context.Context) error {
	err := a.reinstall.swapIn(ctx)
	if err != nil {
		a.seed.deleteAhead(ctx)
	}
	return err
}

// Serve writes all other planned changes before it starts the VM.
func (a vmRebuild) Serve(ctx context.Context) error {
	if err := a.configure(ctx); err != nil {
		return err
	}
	a.DiskSwap.Room.RecordTaken()
	if err := a.boot(ctx); err != nil {
		return err
	}
	err := a.prove(ctx)
	if _, isNotReady := errors.AsType[*guestapply.WaitError](err); isNotReady && a.Decided.Rebuild.Restores() {
		// As a wait's error, it could end the apply with a warning, and save the restore as done.
		return errors.New("the restored VM did not become ready: " + err.Error() + ". To keep it regardless, apply without wait_for and the checks of rolling_update")
	}
	return err
}

// boot starts the VM with its new disks. If an earlier run has started it, the changes are applied as in any update, and
// the VM is waited for again.
func (a vmRebuild) boot(ctx context.Context) error {
	if a.Power.Status() == guests.PowerRunning { // The refresh may have seen a start that has failed since.
		status, err := lifecycle.AwaitStart(ctx, a.Client, a.Guest)
		if err != nil {
			return err
		}
		if !status.HasStarted() {
			a.Power.Record(lifecycle.PowerStopped)
		}
	}
	if a.Power.Status() == guests.PowerStopped {
		return a.DiskSwap.Start(ctx)
	}
	err := a.bringUp(ctx)
	a.Power.RecordStarted()
	return err
}

// prove waits until the VM is ready.
func (a vmRebuild) prove(ctx context.Context) error {
	if waits := a.Decided.ChecksNewDisks || a.Decided.OldDisks == guests.DeleteOldDisksOnceReady; waits && a.DiskSwap.HasProvisionalFingerprints {
		a.reinstall.renewFingerprints(ctx, listTimeout) // The VM boots meanwhile, and a run is most likely killed during the wait.
		a.Permission.Forget()
	}
	if err := a.wait(ctx); err != nil {
		return err
	}
	if a.Decided.OldDisks == guests.DeleteOldDisksOnceReady {
		return a.Turn.ProveReady(ctx)
	}
	return a.Turn.AwaitReady(ctx)
}

// Commit deletes or keeps the old disks, as the plan decided. It also keeps those that another guest may use.
func (a vmRebuild) Commit(ctx context.Context) error {
	if err := a.restore.destroyTemporary(ctx); err != nil {
		return err
	}
	a.Volumes.AddKnown(a.reinstall.addedSlots()...)
	return a.reinstall.settleOldDisks(ctx)
}

// Abort swaps the old disks back, or deletes the staged ones.
func (a vmRebuild) Abort(ctx context.Context, failed guestapply.Phase) (guestapply.Aborted, error) {
	a.DiskSwap.Room.Release()
	if a.Decided.Rebuild.Restores() {
		a.Volumes.CancelDeletions() // From here on, only the volumes that the restore has created may be deleted.
	}
	config, err := a.reinstall.awaitTasks(proxmox.Recovering(ctx))
	if err != nil {
		return guestapply.Aborted{}, err
	}
	swap, _ := vmreinstall.SwapOf(config)
	hasSwapped := failed >= guestapply.Starting || (swap.Swapped(config) && !a.reinstall.hadNewDisks())
	switch {
	case !hasSwapped:
		return a.unstage(ctx)
	case !swap.CanUndo(config):
		return guestapply.Aborted{}, guestapply.ErrNoReturn
	}
	err = a.DiskSwap.SwapBack(ctx, a.reinstall.listedDisks(), swap.Stopped || !guests.MayRun(a.Plan))
	return guestapply.Aborted{OwesStart: !swap.Stopped, Close: func(ctx context.Context) error {
		err := a.close(ctx)
		if err == nil {
			a.reinstall.warnOfKeptByRollback(config)
		}
		return err
	}}, err
}

// unstage deletes the new disks before the VM starts, which would attach them beside the old ones.
func (a vmRebuild) unstage(ctx context.Context) (aborted guestapply.Aborted, _ error) {
	if _, err := a.DiskSwap.ReadStaged(ctx); err != nil {
		return aborted, err
	}
	if _, err := vmreinstall.DiscardStaged(ctx, a.Client, a.Guest, a.Permission.Take(), ""); err != nil {
		return aborted, fmt.Errorf("delete the new disks: %w", err)
	}
	aborted.OwesStart = a.DiskSwap.OwesStart || (a.reinstall.wasLeftStopped && a.State.Provisioned())
	if !a.reinstall.hadNewDisks() { // Otherwise the record is still that of the earlier run.
		aborted.Close = a.close
	}
	return aborted, nil
}

// close ends an abort. The record stays until the temporary VM is gone, because it tells the next run to look for one.
func (a vmRebuild) close(ctx context.Context) error {
	if err := a.restore.destroyTemporary(ctx); err != nil {
		return err
	}
	if a.reinstall.mayHaveLeftClone {
		if err := destroyLeftCopies(ctx, a.Client, a.Guest, false, a.Diags); err != nil {
			return err
		}
	}
	return a.reinstall.finishSwap(ctx)
}
