package container

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/lifecycle/ctreinstall"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/resources/container/ctmodel"
)

// restore restores the container in place, or resumes a restore that an earlier run started. If that fails while the
// old container is intact, it is undone.
func (a *containerApply) restore(ctx context.Context) error {
	guest, wasUnprovisioned, wasRunning := a.Guest, a.Unprovisioned, a.Power.RunsAfterReinstall()
	a.SetUnprovisioned(false) // An interruption would otherwise save the plan, and with it the backup as restored.
	if err := a.undoOtherSource(ctx); err != nil {
		return err
	}
	if err := a.replaceFromBackup(ctx, wasRunning); err != nil {
		a.RecordGuest(guest)
		if isStillShuttingDown(err) { // An undo would take it for running, and delete the holder that has it started again.
			return err
		}
		ctx, cancel := a.Deadline.Afterwards(ctx)
		defer cancel()
		isUndone, undoErr := a.undoAttempts(ctx, func(ctreinstall.Holder) bool { return true })
		if isUndone {
			undoErr = a.Services.Return(ctx)
		}
		return errors.Join(err, undoErr)
	}
	a.SetUnprovisioned(wasUnprovisioned)
	a.Config.RewriteAll()
	return a.finish(ctx)
}

// isStillShuttingDown reports whether the apply has stopped waiting for a shutdown.
func isStillShuttingDown(err error) bool {
	interrupted, isInterrupted := errors.AsType[*apierrors.InterruptedError](err)
	return isInterrupted && slices.Contains([]string{"vzshutdown", "vzstop"}, interrupted.UPID.Type)
}

// replaceFromBackup gives the container the backup's volumes and settings, and its kept volumes.
func (a *containerApply) replaceFromBackup(ctx context.Context, wasRunning bool) error {
	had, err := a.previousConfig(ctx)
	if err != nil {
		return err
	}
	spec := ctreinstall.ReinstallSpec{
		Guest: a.Guest, Keep: a.Decided.Keeps, Power: a.Power.DiscardOptions(ctx), OldConfig: had, WasRunning: wasRunning,
		Backup: ctreinstall.Backup{VolID: a.Decided.Rebuild.Backup, LimitKiB: a.Plan.Integer(guestschema.CopyLimit.Name)},
		New:    lifecycle.ContainerSpec{Source: records.ContainerRestore(a.Decided.Rebuild.Backup), Progress: a.Progress(ctx)},
		Tag:    a.Turn.TagHolderOrNewContainer, Check: a.Volumes.CheckDeletions,
	}
	if spec.New.Pool, err = a.currentPool(ctx); err != nil {
		return err
	}
	inspection, err := a.Client.Inspect(ctx, a.Guest)
	if err != nil {
		return err
	}
	isRestored := inspection.Ownership.Owned() && ctmodel.IsUnfinishedFrom(inspection.Config, spec.New.Source)
	if !isRestored {
		if err := a.readBackup(ctx, &spec); err != nil {
			return err
		}
	}
	if inspection.Ownership.Owned() && !isRestored {
		spec.BeforeStop = func(ctx context.Context) error { return a.takeOutOfService(ctx, had) }
	} else if err := a.takeOutOfService(ctx, nil); err != nil {
		return err
	}
	a.Permission.Forget()
	if err := a.Creation.Record(ctreinstall.Reinstall(ctx, a.Client, spec)); err != nil {
		return err
	}
	restored := slices.DeleteFunc(slices.Sorted(maps.Keys(spec.New.Settings)), func(key string) bool { return !ctmodel.MountGroup.Has(key) })
	a.Volumes.AddKnown(restored...)
	return a.deleteUnwantedCopies(ctx, restored)
}

// readBackup completes the description of a restore from its backup.
func (a *containerApply) readBackup(ctx context.Context, spec *ctreinstall.ReinstallSpec) error {
	backup, err := guests.ReadBackup(ctx, a.Client, a.Guest.Node, spec.Backup.VolID)
	if err != nil {
		return fmt.Errorf("read the backup %s: %w", spec.Backup.VolID, err)
	}
	spec.Backup.Config, spec.Backup.IgnoresRoom = backup, a.IgnoresRoom
	spec.New.Name, spec.New.Description = cmp.Or(settings.TextOf(a.Managed.Values["hostname"]), backup.Name()), a.DescriptionFrom(backup)
	spec.New.Settings, err = ctmodel.RestoreSettings(a.Managed, backup, a.Guest.VMID, spec.OldConfig)
	return err
}

// deleteUnwantedCopies deletes the volumes that this apply has restored into slots whose volume attribute is set, or
// that it removes with on_removal = "destroy". PVE cannot leave their files out of a restore.
func (a *containerApply) deleteUnwantedCopies(ctx context.Context, restored []string) error {
	named := ctmodel.VolumeValues(a.Managed, "volume")
	restored = slices.DeleteFunc(restored, func(slot string) bool {
		isDestroyed := a.Decided.Removed.Has(ctmodel.VolumeAt(slot)) && guestschema.DestroysOnRemoval(a.State.MountPoints()[slot])
		return settings.IsNull(named[slot]) && !isDestroyed
	})
	if len(restored) == 0 {
		return nil
	}
	config, err := a.Permission.Obtain(ctx)
	if err != nil {
		return err
	}
	restored = slices.DeleteFunc(restored, func(slot string) bool { return !a.Kind.IsOwnVolume(config.VMID, slot, config.Get(slot)) })
	return lifecycle.DeleteVolumes(ctx, a.Client, a.Guest, a.Permission.Take(), lifecycle.DeletionsIn(config, restored...))
}

// undoOtherSource undoes an earlier run's attempt whose holder proves nothing about the source of this one, so that this
// source is tried before the old container is destroyed.
func (a *containerApply) undoOtherSource(ctx context.Context) error {
	_, err := a.undoAttempts(ctx, func(holder ctreinstall.Holder) bool { return holder.Backup.VolID != a.Decided.Rebuild.Backup })
	return err
}

// undoAttempts gives the old container the volumes of the chosen holders back, and starts it if it was running. It
// reports whether it has done so, which it cannot once that container is destroyed.
func (a *containerApply) undoAttempts(ctx context.Context, isChosen func(ctreinstall.Holder) bool) (isUndone bool, _ error) {
	holders, err := ctreinstall.Holders(ctx, a.Client, a.Guest)
	holders = slices.DeleteFunc(holders, func(holder ctreinstall.Holder) bool { return !isChosen(holder) })
	if err != nil || len(holders) == 0 {
		return false, err
	}
	if isIntact, err := ctreinstall.CanUndoReinstall(ctx, a.Client, a.Guest, holders[0]); !isIntact {
		return false, err
	}
	if err := a.beginUndo(ctx, holders); err != nil {
		return false, err
	}
	err = a.finishUndo(ctx, holders, true)
	return err == nil, err
}
