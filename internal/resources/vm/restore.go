package vm

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/engine/guestapply"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/lifecycle/vmreinstall"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// restoreWork gives an existing VM the disks and settings of a backup. It is a reinstall that either succeeds or is undone.
type restoreWork struct {
	*reinstallWork
	// temporary is the VM that the backup is restored to. It has a VMID while it may exist.
	temporary proxmox.Guest
	// wasLeftStopped is set if the VM is to run although it may be stopped, because an earlier run has not started it.
	wasLeftStopped bool
}

// run restores the VM, or finishes a restore that an earlier run started. The VM is down only from the swap until its start.
func (r *restoreWork) run(ctx context.Context) error {
	config, err := r.prepare(ctx)
	if err != nil {
		return err
	}
	begun, _ := vmreinstall.SwapOf(config)
	wasSwapped := begun.Swapped(config)
	if !wasSwapped {
		err = r.stageBackup(ctx, config)
	}
	if err == nil {
		err = r.swapAndServe(ctx)
	}
	switch {
	case err == nil:
	case wasSwapped, errors.Is(ctx.Err(), context.Canceled): // The VM may have used the restored disks for a long time.
		return fmt.Errorf("%w\n\nThe restore is unfinished, and no old disk was deleted. %s", asFailure(err), finishOrUndo)
	default:
		return r.undo(ctx, asFailure(err))
	}
	if err := r.destroyTemporary(ctx); err != nil {
		return err
	}
	r.Known.Slots = slices.Concat(r.Known.Slots, r.slotsOfNewDisks())
	return r.finishSwap(ctx)
}

const finishOrUndo = "Apply again to finish it. To get the VM back as it was, give restore_from its former value, or remove it, and apply."

// asFailure keeps a failed wait from ending the apply with a warning, which would save the restore as done.
func asFailure(err error) error {
	if errors.As(err, new(*guestapply.WaitError)) {
		return errors.New("the restored VM did not become ready: " + err.Error() + ". To keep it regardless, apply without wait_for and the checks of rolling_update")
	}
	return err
}

// prepare moves the VM to its node, and cleans up after earlier runs, except for what this restore can continue.
func (r *restoreWork) prepare(ctx context.Context) (*guestconfig.Config, error) {
	config, err := r.begin(ctx)
	if err != nil {
		return nil, err
	}
	begun, isResumed := vmreinstall.SwapOf(config)
	r.wasLeftStopped = (isResumed && !begun.Stopped && begun.Phase != records.SwapKept) || !r.State.Provisioned()
	hasOtherRecord := isResumed && begun.Source != r.Decided.SourceDigest
	if !hasOtherRecord && (isResumed || !vmreinstall.HasStaged(config)) {
		return config, nil
	}
	if _, err := r.DiskSwap.ReadStaged(ctx); err != nil {
		return nil, err
	}
	r.Permission.Take()
	if err := r.unstage(ctx); err != nil {
		return nil, fmt.Errorf("cannot clean up an unfinished reinstall or restore: %w", err)
	}
	return r.Permission.Obtain(ctx)
}

// stageBackup restores the backup to a temporary VM, and stages its disks.
func (r *restoreWork) stageBackup(ctx context.Context, config *guestconfig.Config) error {
	volid := r.Plan.Text(guestschema.RestoreFromName)
	backup, err := guests.ReadBackup(ctx, r.Client, config.Node, volid)
	if err != nil {
		return fmt.Errorf("read the backup %s: %w", volid, err)
	}
	planned := r.slotsOfNewDisks()
	declined := slices.DeleteFunc(slices.Collect(maps.Keys(vmmodel.DrivesIn(backup))), func(slot string) bool { return slices.Contains(planned, slot) })
	restored := vmmodel.RestorationOf(r.Managed, r.Plan, declined, config, backup, r.Client.IsRoot())
	if len(restored.Drives) != len(planned) {
		return guests.NewChangedError([]string{"the backup would now replace other disks than the plan showed"})
	}
	route := vmmodel.FindRestoreRoute(ctx, r.Client, r.storageRule(), config.Node, restored, config, backup)
	r.DiskSwap.Backup = &vmreinstall.Backup{Disks: restored.Disks(), Imports: map[string]string{}, Settings: restored.Settings}
	// The disks that an earlier run has staged are not reused, because nothing proves that they were restored completely.
	if _, err := vmreinstall.DiscardStaged(ctx, r.Client, r.Guest, r.Permission.Take(), ""); err != nil {
		return fmt.Errorf("cannot discard the disks of an unfinished restore: %w", err)
	}
	if err := r.checkRoom(ctx, route, config.Node); err != nil {
		return err
	}
	fresh := vmreinstall.Swap{Source: r.Decided.SourceDigest, From: vmmodel.SourceDigest(r.State)}
	fresh.Stopped = r.isStopped() && (!r.wasLeftStopped || r.Plan.Power() == guests.PowerStopped)
	disks := map[string]string{}
	for slot := range restored.Disks() {
		disks[slot] = route.Targets[slot].Storage + ":0"
	}
	if _, err := vmreinstall.RecordCopy(ctx, r.Client, r.Guest, nil, fresh, disks); err != nil {
		return err
	}
	copied, err := r.restoreToTemporary(ctx, volid, route.Storage)
	if err != nil {
		return err
	}
	if err := r.takeDrives(ctx, fresh, disks, route, copied); err != nil {
		return fmt.Errorf("take the disks of the temporary VM %d: %w", r.temporary.VMID, err)
	}
	if len(r.DiskSwap.Backup.Imports) > 0 {
		return nil
	}
	return r.destroyTemporary(ctx)
}

func (r *restoreWork) checkRoom(ctx context.Context, route vmmodel.RestoreRoute, node string) error {
	storages, _ := r.Client.View.FreshStorages(ctx, node) // A storage that reports no size is not judged.
	if shortage := route.Shortage(ctx, r.Client, storages, node); shortage.IsCertain && !r.DiskSwap.IgnoresRoom {
		return fmt.Errorf("%s. %s. To overrule this check, add \"storage\" to the provider's ignore_checks", shortage.Text, vmmodel.RestoreRoomRemedy)
	}
	return nil
}

// restoreToTemporary creates the temporary VM, and returns its configuration.
func (r *restoreWork) restoreToTemporary(ctx context.Context, volid, storage string) (*guestconfig.Config, error) {
	listed, _, _ := r.Client.View.Guest(ctx, r.Guest.VMID) // Without it, the temporary VM goes into the default pool.
	created, err := vmreinstall.RestoreCopy(ctx, r.Client, r.Guest, lifecycle.RestoreSpec{
		Archive: volid, Storage: storage, Pool: cmp.Or(listed.Pool, r.Defaults.Pool), LimitKiB: r.Plan.Integer(guestschema.CopyLimit.Name), Progress: r.Progress(ctx),
	})
	r.temporary = created.Guest
	for _, warning := range created.Warnings {
		r.Diags.AddWarning("The restore to a temporary VM had warnings", warning)
	}
	if err != nil {
		return nil, err
	}
	return r.Client.VMs.Pending(ctx, r.temporary.Node, r.temporary.VMID)
}

// takeDrives stages the disks of the temporary VM, and prepares the imports of its EFI disk and TPM state. disks has the
// slots to stage.
func (r *restoreWork) takeDrives(ctx context.Context, fresh vmreinstall.Swap, disks map[string]string, route vmmodel.RestoreRoute, copied *guestconfig.Config) error {
	for _, slot := range slices.Sorted(maps.Keys(route.Targets)) {
		drive, err := codec.ParseDisk(copied.Get(slot))
		switch target := route.Targets[slot]; {
		case err != nil, drive.Storage() == "", !codec.MayBelongTo(drive.Volume, copied.VMID):
			return fmt.Errorf("its %s is %q, and not a restored volume", slot, copied.Get(slot))
		case !guestconfig.DiskSlots.Has(slot):
			r.DiskSwap.Backup.Imports[slot] = vmreinstall.ImportOf(slot, drive, target.Storage, target.Format)
		case target.Takes(drive):
			err = vmreinstall.StageByReassigning(ctx, r.Client, r.temporary, r.Guest, slot, slices.Collect(maps.Keys(disks)), r.configuredSlots())
		default:
			disks[slot], err = newDrive(target.Storage, "0", drive.Volume, target.Format)
		}
		if err != nil {
			return err
		}
	}
	return vmreinstall.StageDisks(ctx, r.Client, r.Guest, nil, fresh, disks, r.configuredSlots())
}

// swapAndServe swaps the staged disks in, if there are any, and then configures and starts the VM.
func (r *restoreWork) swapAndServe(ctx context.Context) error {
	if err := r.seed.sendAhead(ctx, r.Guest.Node); err != nil {
		return err
	}
	var additions vmreinstall.Additions
	if backup := r.DiskSwap.Backup; backup != nil {
		additions = backup.Disks
	}
	swap, err := r.DiskSwap.SwapIn(ctx, r.wasLeftStopped, additions, nil)
	defer r.DiskSwap.Room.Release()
	if err != nil {
		r.seed.deleteAhead(ctx)
		return err
	}
	return r.serve(ctx, swap)
}

func (r *restoreWork) destroyTemporary(ctx context.Context) error {
	if r.temporary.VMID == 0 {
		return nil
	}
	r.Permission.Forget()
	if err := vmreinstall.DestroyCopy(ctx, r.Client, r.temporary); err != nil {
		return err
	}
	r.temporary = proxmox.Guest{}
	return nil
}

// undo leaves the VM as it was before a restore that has failed, and returns the apply's error.
func (r *restoreWork) undo(expired context.Context, cause error) error {
	ctx, cancel := r.Afterwards(expired)
	defer cancel()
	r.Decided.Deletes = nil // From here on, only the volumes that the restore has created may be deleted.
	if err := r.bringBack(ctx); err != nil {
		explain.AddError(r.Diags, fmt.Sprintf("undo the failed restore of VM %d", r.Guest.VMID), err, "No old disk was deleted. "+finishOrUndo)
		return cause
	}
	// The record stays until the temporary VM is gone, because it tells the next run to look for one.
	err := r.destroyTemporary(ctx)
	if err == nil {
		err = r.finishSwap(ctx)
	}
	explain.AddWarningAs(r.Diags, "A failed restore is not cleaned up yet", "delete what the restore has created, which the next apply tries again", err)
	r.rejoinGroup(ctx)
	detail := fmt.Sprintf("The restore has failed, so VM %d has its former disks and settings.", r.Guest.VMID)
	if errors.Is(expired.Err(), context.DeadlineExceeded) {
		detail += " The next apply restores the backup from the start, so timeouts.update has to cover the whole restore."
	}
	r.Diags.AddWarning("The VM is as it was before the restore", detail)
	return cause
}

// rejoinGroup ends the turn of a member of a rolling update group that runs again. It stays tagged as not ready unless
// its old system becomes ready.
func (r *restoreWork) rejoinGroup(ctx context.Context) {
	if !r.Turn.IsNotReady() || r.Power.Status() != guests.PowerRunning {
		return
	}
	err := r.wait(ctx)
	if err == nil {
		err = r.Turn.AwaitReady(ctx)
	}
	explain.AddWarningAs(r.Diags, "A VM is not ready after its failed restore", fmt.Sprintf("see VM %d ready with its old disks", r.Guest.VMID), err)
}

// bringBack gives the VM its disks, settings and power state from before the restore, and detaches or deletes the new disks.
func (r *restoreWork) bringBack(ctx context.Context) error {
	config, err := r.awaitTasks(ctx)
	if err != nil {
		return err
	}
	swap, _ := vmreinstall.SwapOf(config)
	mayRun := r.Plan.Power() != guests.PowerStopped && guests.HAPower(r.Plan) != guests.PowerStopped
	if swap.Swapped(config) {
		r.Turn.HaltGroup("its restore failed, and was undone")
		_, err := r.DiskSwap.RollBack(ctx, nil, mayRun && !swap.Stopped)
		return err
	}
	if _, err := r.DiskSwap.ReadStaged(ctx); err != nil {
		return err
	}
	_, err = vmreinstall.DiscardStaged(ctx, r.Client, r.Guest, r.Permission.Take(), "")
	if wasStopped := r.DiskSwap.OwesStart || (r.wasLeftStopped && r.State.Provisioned()); wasStopped && mayRun {
		err = errors.Join(err, r.Power.Set(ctx, lifecycle.PowerRunning))
	}
	return err
}
