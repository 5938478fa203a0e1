package vm

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/engine/guestapply"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/lifecycle/vmreinstall"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/rolling"
)

// reinstallDisks replaces the VM's disks in place, or finishes a reinstall that an earlier run started.
// The VM is down only from the swap until its start. All other planned changes are written in
// between.
func (a *vmApply) reinstallDisks(ctx context.Context) error {
	config, err := a.beginReinstall(ctx)
	if err != nil {
		return err
	}
	begun, resumed := vmreinstall.SwapOf(config)
	added := begun.AddedSlots(config)
	additions, err := a.reinstall.stage(ctx, config)
	if proxmox.IsDamagedCopy(err) {
		return a.reinstall.discardDamaged(ctx, err, begun.Again || begun.Swapped(config))
	}
	if err != nil {
		return err
	}
	if err := a.seed.sendAhead(ctx, config.Node); err != nil {
		return err
	}
	wasLeftStopped := (resumed && begun.Phase != records.SwapKept) || !a.State.Provisioned()
	swap, err := a.DiskSwap.SwapIn(ctx, wasLeftStopped, additions, a.reinstall.listedDisks())
	defer a.DiskSwap.Room.Release()
	if err != nil {
		a.seed.deleteAhead(ctx)
		wasSwapped := begun.Again || begun.Swapped(config)
		hasGoneDown := a.Power.Status() == guests.PowerStopped && a.State.Status() == guests.PowerRunning
		wasStoppedForSwap := hasGoneDown && !swap.Stopped && a.Plan.Power() != guests.PowerStopped
		return a.reinstall.unstageIfHalted(ctx, err, resumed && wasSwapped, wasStoppedForSwap)
	}
	if err := a.serveWithNewDisks(ctx, swap); err != nil {
		return a.goBack(ctx, swap, err)
	}
	if !a.Decided.Rebuild.Returns() {
		a.Volumes.AddKnown(slices.AppendSeq(added, maps.Keys(additions))...)
	}
	return a.reinstall.settleOldDisks(ctx)
}

// beginReinstall moves the VM to its node, and destroys the temporary VMs of earlier runs. It returns the VM's configuration.
func (a *vmApply) beginReinstall(ctx context.Context) (*guestconfig.Config, error) {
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
	begun, _ := vmreinstall.SwapOf(config)
	if records.IsBackupSource(begun.Source) { // The swap of a killed restore may still be copying from the temporary VM.
		if config, err = a.reinstall.awaitTasks(ctx); err != nil {
			return nil, err
		}
		begun, _ = vmreinstall.SwapOf(config)
	}
	if a.Decided.Rebuild.Returns() && !begun.CanUndo(config) {
		return nil, guests.NewChangedError([]string{vmreinstall.ErrCannotUndo.Error()})
	}
	if a.Decided.Rebuild.Restores() || (a.Decided.Rebuild.Returns() && records.IsBackupSource(begun.Source)) {
		a.Config.RewriteAll()
	}
	if begun.Copies {
		err = destroyLeftCopies(ctx, a.Client, a.Guest, begun.Swapped(config), a.Diags)
	}
	return config, err
}

// serveWithNewDisks configures and starts the VM with its new disks, and waits until it is ready.
func (a *vmApply) serveWithNewDisks(ctx context.Context, swap vmreinstall.Swap) error {
	if err := a.configure(ctx); err != nil {
		return err
	}
	a.DiskSwap.Room.RecordTaken()
	if err := a.bootWithNewDisks(ctx, swap); err != nil {
		return err
	}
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

// bootWithNewDisks starts the VM with its new disks. If an earlier run already started it, boot applies the
// changes as in any update, and the VM is waited for again.
func (a *vmApply) bootWithNewDisks(ctx context.Context, swap vmreinstall.Swap) error {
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
		return a.DiskSwap.Start(ctx, swap)
	}
	err := a.bringUp(ctx)
	a.Power.RecordStarted()
	return err
}

// goBack handles a VM that did not become ready with its new disks. It rolls the VM back if that is
// configured, and otherwise tells that the old disks are kept. It returns the apply's error.
func (a *vmApply) goBack(ctx context.Context, swap vmreinstall.Swap, cause error) error {
	a.reinstall.keepOldDisks()
	switch {
	case a.Decided.Rebuild.Returns(), swap.From == "": // Without From, the record does not name the old disks' slots.
		a.Diags.AddWarning("The VM's replaced disks are kept as unused disks",
			fmt.Sprintf("The replaced disks of VM %d are kept as unused disks. They are deleted once a later apply finishes the reinstall.", a.Guest.VMID))
		return cause
	case !vmmodel.RollsBack(a.Plan), !a.Decided.Rebuild.Exchanges(), swap.Stopped, errors.Is(ctx.Err(), context.Canceled), rolling.Halts(cause):
		summary, detail := describeKeptDisks(a.Guest.VMID, a.Latest)
		a.Diags.AddWarning(summary, detail)
		return cause
	}
	a.Turn.HaltGroup("it did not become ready, and was rolled back")
	result := &guestapply.RolledBackError{Cause: cause}
	result.Err = a.rollBack(ctx, result)
	return result
}

// rollBack starts the VM with its old disks, waits until it is ready, and deletes the new ones. The
// apply has timed out, and the wait may time out too, so each part gets a timeout of its own.
func (a *vmApply) rollBack(expired context.Context, result *guestapply.RolledBackError) error {
	ctx, cancel := a.Deadline.Afterwards(expired)
	defer cancel()
	before, err := a.DiskSwap.RollBack(ctx, a.reinstall.listedDisks(), true)
	if err != nil {
		return err
	}
	// The old system may lack what the new configuration waits for, and is the one to keep anyway.
	patience, cancel := context.WithTimeout(ctx, a.Deadline.RollbackTimeout())
	defer cancel()
	if result.OldSystemNotReady = a.wait(patience); result.OldSystemNotReady == nil {
		result.OldSystemNotReady = a.Turn.AwaitReady(patience)
	}
	ctx, cancel = a.Deadline.Afterwards(expired)
	defer cancel()
	if err = a.reinstall.finishSwap(ctx); err == nil {
		a.reinstall.warnOfKeptByRollback(before)
	}
	return errors.Join(err, a.Turn.TagReady(ctx, a.Decided.Rebuild.Digest))
}
