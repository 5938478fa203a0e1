package container

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/lifecycle/ctreinstall"
	"terraform-provider-proxmox/internal/resources/container/ctmodel"
)

// describeRestore describes the rebuild from a backup. A container that still exists stays in service during the trial.
func (a *containerApply) describeRestore(ctx context.Context) (spec ctreinstall.ReinstallSpec, _ error) {
	had, err := a.previousConfig(ctx)
	if err != nil {
		return spec, err
	}
	volid := a.Decided.Rebuild.Backup
	spec = ctreinstall.ReinstallSpec{
		Guest: a.Guest, Keep: a.Decided.Keeps, Power: a.Power.DiscardOptions(ctx), OldConfig: had, WasRunning: a.Power.RunsAfterReinstall(),
		Backup: ctreinstall.Backup{VolID: volid, LimitKiB: a.Plan.Integer(guestschema.CopyLimit.Name)},
		New:    lifecycle.ContainerSpec{Source: a.Decided.Rebuild.Digest, Progress: a.Progress(ctx)},
		Tag:    a.Turn.TagHolderOrNewContainer, Check: a.Volumes.CheckDeletions,
	}
	if spec.New.Pool, err = a.currentPool(ctx); err != nil {
		return spec, err
	}
	inspection, err := a.Client.Inspect(ctx, a.Guest)
	if err != nil {
		return spec, err
	}
	isRestored := inspection.Ownership.Owned() && ctmodel.IsUnfinishedFrom(inspection.Config, spec.New.Source)
	if !isRestored {
		if err := a.readBackup(ctx, &spec); err != nil {
			return spec, err
		}
	}
	if inspection.Ownership.Owned() && !isRestored {
		spec.BeforeStop = func(ctx context.Context) error { return a.takeOutOfService(ctx, had) }
	} else {
		err = a.takeOutOfService(ctx, nil)
	}
	a.Permission.Forget()
	return spec, err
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
