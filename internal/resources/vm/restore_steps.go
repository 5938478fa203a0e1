package vm

import (
	"context"
	"errors"
	"fmt"

	"terraform-provider-proxmox/internal/engine/guestapply"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/lifecycle/vmreinstall"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// restoreInPlace restores the VM, or finishes a restore that an earlier run started. The VM is down only from the swap
// until its start. A restore is a reinstall that either succeeds or is undone.
func (a *vmApply) restoreInPlace(ctx context.Context) error {
	config, err := a.beginReinstall(ctx)
	if err == nil {
		config, err = a.restore.prepare(ctx, config)
	}
	if err != nil {
		return err
	}
	begun, _ := vmreinstall.SwapOf(config)
	wasSwapped := begun.Swapped(config)
	if !wasSwapped {
		err = a.restore.stageBackup(ctx, config)
	}
	if err == nil {
		err = a.swapAndServe(ctx)
	}
	switch {
	case err == nil:
	case wasSwapped, errors.Is(ctx.Err(), context.Canceled): // The VM may have used the restored disks for a long time.
		return fmt.Errorf("%w\n\nThe restore is unfinished, and no old disk was deleted. %s", asFailure(err), finishOrUndo)
	default:
		return a.undoRestore(ctx, asFailure(err))
	}
	if err := a.restore.destroyTemporary(ctx); err != nil {
		return err
	}
	a.Volumes.AddKnown(a.reinstall.slotsOfNewDisks()...)
	return a.reinstall.finishSwap(ctx)
}

const finishOrUndo = "Apply again to finish it. To get the VM back as it was, give restore_from and restore_trigger their former values, or remove them, and apply."

// asFailure keeps a failed wait from ending the apply with a warning, which would save the restore as done.
func asFailure(err error) error {
	if errors.As(err, new(*guestapply.WaitError)) {
		return errors.New("the restored VM did not become ready: " + err.Error() + ". To keep it regardless, apply without wait_for and the checks of rolling_update")
	}
	return err
}

// swapAndServe swaps the staged disks in, if there are any, and then configures and starts the VM.
func (a *vmApply) swapAndServe(ctx context.Context) error {
	if err := a.seed.sendAhead(ctx, a.Guest.Node); err != nil {
		return err
	}
	var additions vmreinstall.Additions
	if backup := a.restore.backup; backup != nil {
		additions = backup.Disks
	}
	swap, err := a.DiskSwap.SwapIn(ctx, a.restore.wasLeftStopped, additions, nil)
	defer a.DiskSwap.Room.Release()
	if err != nil {
		a.seed.deleteAhead(ctx)
		return err
	}
	return a.serveWithNewDisks(ctx, swap)
}

// undoRestore leaves the VM as it was before a restore that has failed, and returns the apply's error.
func (a *vmApply) undoRestore(expired context.Context, cause error) error {
	ctx, cancel := a.Deadline.Afterwards(expired)
	defer cancel()
	a.Volumes.CancelDeletions() // From here on, only the volumes that the restore has created may be deleted.
	if err := a.bringBack(ctx); err != nil {
		explain.AddError(a.Diags, fmt.Sprintf("undo the failed restore of VM %d", a.Guest.VMID), err, "No old disk was deleted. "+finishOrUndo)
		return cause
	}
	// The record stays until the temporary VM is gone, because it tells the next run to look for one.
	err := a.restore.destroyTemporary(ctx)
	if err == nil {
		err = a.reinstall.finishSwap(ctx)
	}
	explain.AddWarningAs(a.Diags, "A failed restore is not cleaned up yet", "delete what the restore has created, which the next apply tries again", err)
	a.rejoinGroup(ctx)
	detail := fmt.Sprintf("The restore has failed, so VM %d has its former disks and settings.", a.Guest.VMID)
	if errors.Is(expired.Err(), context.DeadlineExceeded) {
		detail += " The next apply restores the backup from the start, so timeouts.update has to cover the whole restore."
	}
	a.Diags.AddWarning("The VM is as it was before the restore", detail)
	return cause
}

// rejoinGroup ends the turn of a member of a rolling update group that runs again. It stays tagged as not ready unless
// its old system becomes ready.
func (a *vmApply) rejoinGroup(ctx context.Context) {
	if !a.Turn.IsNotReady() || a.Power.Status() != guests.PowerRunning {
		return
	}
	err := a.wait(ctx)
	if err == nil {
		err = a.Turn.AwaitReady(ctx)
	}
	explain.AddWarningAs(a.Diags, "A VM is not ready after its failed restore", fmt.Sprintf("see VM %d ready with its old disks", a.Guest.VMID), err)
}

// bringBack gives the VM its disks, settings and power state from before the restore, and detaches or deletes the new disks.
func (a *vmApply) bringBack(ctx context.Context) error {
	config, err := a.reinstall.awaitTasks(ctx)
	if err != nil {
		return err
	}
	swap, _ := vmreinstall.SwapOf(config)
	mayRun := a.Plan.Power() != guests.PowerStopped && guests.HAPower(a.Plan) != guests.PowerStopped
	if swap.Swapped(config) {
		a.Turn.HaltGroup("its restore failed, and was undone")
		_, err := a.DiskSwap.RollBack(ctx, nil, mayRun && !swap.Stopped)
		return err
	}
	if _, err := a.DiskSwap.ReadStaged(ctx); err != nil {
		return err
	}
	_, err = vmreinstall.DiscardStaged(ctx, a.Client, a.Guest, a.Permission.Take(), "")
	if wasStopped := a.DiskSwap.OwesStart || (a.restore.wasLeftStopped && a.State.Provisioned()); wasStopped && mayRun {
		err = errors.Join(err, a.Power.Set(ctx, lifecycle.PowerRunning))
	}
	return err
}
