package vm

import (
	"cmp"
	"context"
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
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
)

// restoreWork stages the disks and settings of a backup for an existing VM. [vmRebuild] calls it.
type restoreWork struct {
	*guestapply.Shared
	Deadline   *guestapply.Deadline
	Permission *guestapply.Permission
	DiskSwap   *guestapply.DiskSwap
	reinstall  *reinstallWork

	// backup is what the swap takes from the backup, or nil if this apply has staged nothing.
	backup *vmreinstall.Backup
	// temporary is the VM that the backup is restored to. It has a VMID while it may exist.
	temporary proxmox.Guest
}

// dropOtherRecord cleans up after earlier runs, except for what this restore can continue. It returns the VM's configuration
// afterwards.
func (r *restoreWork) dropOtherRecord(ctx context.Context, config *guestconfig.Config) (*guestconfig.Config, error) {
	begun, isResumed := vmreinstall.SwapOf(config)
	hasOtherRecord := isResumed && begun.Source != r.Decided.Rebuild.Digest
	if !hasOtherRecord && (isResumed || !vmreinstall.HasStaged(config)) {
		return config, nil
	}
	if _, err := r.DiskSwap.ReadStaged(ctx); err != nil {
		return nil, err
	}
	r.Permission.Take()
	if err := r.reinstall.unstage(ctx); err != nil {
		return nil, fmt.Errorf("cannot clean up an unfinished reinstall or restore: %w", err)
	}
	return r.Permission.Obtain(ctx)
}

// stageBackup restores the backup to a temporary VM, and stages its disks.
func (r *restoreWork) stageBackup(ctx context.Context) error {
	config := r.reinstall.found
	volid := r.Plan.Text(guestschema.RestoreFromName)
	backup, err := guests.ReadBackup(ctx, r.Client, config.Node, volid)
	if err != nil {
		return fmt.Errorf("read the backup %s: %w", volid, err)
	}
	moves := r.Kind.MovesOfCopy(r.Managed, backup.Current)
	backup = r.Kind.MovedConfig(moves, backup)
	planned := r.reinstall.slotsOfNewDisks()
	declined := slices.DeleteFunc(slices.Collect(maps.Keys(vmmodel.DrivesIn(backup))), func(slot string) bool { return slices.Contains(planned, slot) })
	restored := vmmodel.RestorationOf(r.Managed, r.Plan, declined, config, backup, r.Client.IsRoot())
	if len(restored.Drives) != len(planned) {
		return guests.NewChangedError([]string{"the backup would now replace other disks than the plan showed"})
	}
	route := vmmodel.FindRestoreRoute(ctx, r.Client, storageRule(r.Job), config.Node, restored, config, backup)
	r.backup = &vmreinstall.Backup{Disks: restored.Disks(), Imports: map[string]string{}, Settings: restored.Settings}
	r.DiskSwap.TakeFromBackup(r.backup)
	r.reinstall.recordAdditions(r.backup.Disks)
	// The disks that an earlier run has staged are not reused, because nothing proves that they were restored completely.
	if _, err := vmreinstall.DiscardStaged(ctx, r.Client, r.Guest, r.Permission.Take(), ""); err != nil {
		return fmt.Errorf("cannot discard the disks of an unfinished restore: %w", err)
	}
	claim, err := route.Room(config.Node, volid).Claim(ctx, r.Client, r.IgnoresRoom, r.Deadline.Suspend)
	if err != nil {
		return err
	}
	defer claim.Release()
	fresh := vmreinstall.Swap{Source: r.Decided.Rebuild.Digest, From: vmmodel.SourceDigest(r.State)}
	fresh.Stopped = r.reinstall.isStopped() && (!r.reinstall.wasLeftStopped || r.Plan.Power() == guests.PowerStopped)
	disks := map[string]string{}
	for slot := range restored.Disks() {
		disks[slot] = route.Targets[slot].Storage + ":0"
	}
	if _, err := vmreinstall.RecordCopy(ctx, r.Client, r.Guest, nil, fresh, disks); err != nil {
		return err
	}
	copied, err := r.restoreToTemporary(ctx, volid, route.Storage, moves)
	if err != nil {
		return err
	}
	if err := r.takeDrives(ctx, fresh, disks, route, copied); err != nil {
		return fmt.Errorf("take the disks of the temporary VM %d: %w", r.temporary.VMID, err)
	}
	if len(r.backup.Imports) > 0 {
		return nil
	}
	return r.destroyTemporary(ctx)
}

// restoreToTemporary creates the temporary VM, and returns its configuration.
func (r *restoreWork) restoreToTemporary(ctx context.Context, volid, storage string, moves guests.SlotMoves) (*guestconfig.Config, error) {
	listed, _, _ := r.Client.View.Guest(ctx, r.Guest.VMID) // Without it, the temporary VM goes into the default pool.
	created, err := vmreinstall.RestoreCopy(ctx, r.Client, r.Guest, lifecycle.RestoreSpec{
		Archive: volid, Storage: storage, Pool: cmp.Or(listed.Pool, r.Defaults.Pool), LimitKiB: r.Plan.Integer(guestschema.CopyLimit.Name), Progress: r.Progress(ctx),
	})
	r.temporary = created.Guest
	for _, warning := range created.Warnings {
		r.Diags.AddWarning("The restore to a temporary VM had warnings", warning)
	}
	if err != nil {
		r.reinstall.expectLeftCopy()
		return nil, err
	}
	if err := r.moveRestoredDisks(ctx, moves); err != nil {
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
			r.backup.Imports[slot] = vmreinstall.ImportOf(slot, drive, target.Storage, target.Format)
		case target.Takes(drive):
			err = vmreinstall.StageByReassigning(ctx, r.Client, r.temporary, r.Guest, slot, slices.Collect(maps.Keys(disks)), r.reinstall.configuredSlots())
		default:
			disks[slot], err = newDrive(target.Storage, "0", drive.Volume, target.Format)
		}
		if err != nil {
			return err
		}
	}
	return vmreinstall.StageDisks(ctx, r.Client, r.Guest, nil, fresh, disks, r.reinstall.configuredSlots())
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
