package vm

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/lifecycle/vmreinstall"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/runfacts"
)

// settleOldDisks deletes or keeps the old disks, as the plan decided.
func (r *reinstallWork) settleOldDisks(ctx context.Context) error {
	unseen := r.Decided.OldDisks == guests.DeleteOldDisksOnceReady && r.Power.Status() != guests.PowerRunning
	if r.Decided.OldDisks != guests.KeepOldDisks && !unseen {
		return r.deleteOldDisks(ctx)
	}
	err := r.rewriteSwap(ctx, func(swap *vmreinstall.Swap) { swap.Phase = records.SwapKept })
	if err != nil {
		return fmt.Errorf("record that the old disks are kept: %w", err)
	}
	config, err := r.Permission.Obtain(ctx)
	if err != nil {
		return err
	}
	r.RecordLatest(config)
	saveReinstallPrivate(ctx, r.Private, config, r.State, r.Diags)
	return nil
}

// deleteOldDisks ends the rebuild, and spares the old disks that another guest may have attached since the checks.
func (r *reinstallWork) deleteOldDisks(ctx context.Context) error {
	uses, err := r.usesOfOldDisks(ctx)
	if err != nil {
		return fmt.Errorf("check whether other guests use the old disks: %w", err)
	}
	var inUse, users []string
	for _, use := range uses {
		inUse, users = append(inUse, use.Volume), append(users, use.String())
	}
	if err := r.finishSwap(ctx, inUse...); err != nil || len(uses) == 0 {
		return err
	}
	r.Diags.AddWarning("An old disk is kept, because another guest may use it",
		fmt.Sprintf("%s. VM %d keeps each such volume as an unused disk, and no later apply deletes it. ", strings.Join(users, "; "), r.Guest.VMID)+
			"If another guest has it, detach it there. Then remove the unused disk in Proxmox VE or, to keep its data, reassign it (Reassign Owner). "+
			"Until then, a destroy of the VM follows on_destroy.unknown_disks.")
	return nil
}

// usesOfOldDisks scans the other guests afresh for the disks that the end of the rebuild would delete.
func (r *reinstallWork) usesOfOldDisks(ctx context.Context) ([]proxmox.ForeignUse, error) {
	var deletable []string
	for _, deletion := range r.Volumes.Deletes {
		deletable = append(deletable, deletion.Volume)
	}
	if len(deletable) == 0 {
		return nil, nil
	}
	runfacts.Of[gathering](r.Client.Facts).await(ctx, r.Client.Clock, r.Guest.VMID)
	uses, err := r.Client.View.UsesBeforeDeletion(ctx, r.Guest.Node, r.Guest.VMID, deletable)
	if err != nil || len(uses) == 0 {
		return nil, err
	}
	config, err := r.Permission.Obtain(ctx)
	if err != nil {
		return nil, err
	}
	swap, _ := vmreinstall.SwapOf(config) // The plan also names disks that only a rollback deletes, or that are gone by now.
	return slices.DeleteFunc(uses, func(use proxmox.ForeignUse) bool { return !slices.Contains(swap.Detached(config), use.Volume) }), nil
}

// dropOutdatedNames writes the record of an unfinished reinstall if it names a volume that is no
// longer an old disk, because PVE gives that name to the next volume. It returns the configuration.
func (r *reinstallWork) dropOutdatedNames(ctx context.Context) (*guestconfig.Config, error) {
	config, err := r.Permission.Obtain(ctx)
	if err != nil {
		return nil, err
	}
	first, _ := vmreinstall.SwapOf(config)
	if err := r.proveOldDisks(ctx, &first, config); err != nil {
		return nil, err
	}
	if !first.Outdated() {
		r.hasProvenOldDisks = true
		return config, nil
	}
	if err := r.rewriteSwap(ctx, func(swap *vmreinstall.Swap) { swap.LimitTo(first, config) }); err != nil {
		return nil, fmt.Errorf("update the record of the unfinished reinstall: %w", err)
	}
	r.hasProvenOldDisks = true
	return r.Permission.Obtain(ctx)
}

// proveOldDisks drops the unused disks from a record that differ from the old ones, and fails if the plan
// relies on one, or deletes one without a fingerprint. It does so once: the apply needs no proof of the disks that it detaches itself.
func (r *reinstallWork) proveOldDisks(ctx context.Context, swap *vmreinstall.Swap, config *guestconfig.Config) error {
	if r.hasProvenOldDisks {
		return nil
	}
	differing, err := vmreinstall.Differing(ctx, r.Client, config)
	if err != nil {
		return err
	}
	swap.Forget(config, differing...)
	r.unproven = swap.WithoutFingerprint(config)
	for _, volid := range slices.Concat(differing, r.unproven) {
		cannotRestore := r.Decided.Rebuild.Returns() && !swap.CanUndo(config)
		if r.Volumes.Deletes.Has(volid) || cannotRestore {
			return guests.NewChangedError([]string{volid + " is no longer proven to be the disk that a reinstall has replaced"})
		}
	}
	return nil
}

// currentIDs returns the IDs that volumes of the plan have after the apply's migration.
func (r *reinstallWork) currentIDs(volids []string) (now []string) {
	for _, volid := range volids {
		now = append(now, r.Volumes.CurrentID(volid))
	}
	return now
}

// readFingerprints reads those of the unused old disks. One that was unproven stays so: it may be another volume.
func (r *reinstallWork) readFingerprints(ctx context.Context, swap vmreinstall.Swap, config *guestconfig.Config) map[string]string {
	unproven := r.currentIDs(r.unproven)
	proven := slices.DeleteFunc(swap.Detached(config), func(volid string) bool { return slices.Contains(unproven, volid) })
	return vmreinstall.Fingerprints(ctx, r.Client, config, proven...)
}

// listTimeout leaves the list of a slow storage the time that PVE allows it.
const listTimeout = 40 * time.Second

// renewFingerprints gives the record of a reinstall that may stay unfinished the fingerprints that the swap could
// not take. If this fails, those of the swap stay.
func (r *reinstallWork) renewFingerprints(ctx context.Context, timeout time.Duration) {
	if !r.hasProvenOldDisks {
		return
	}
	ctx, cancel := context.WithTimeout(proxmox.Recovering(ctx), timeout)
	defer cancel()
	r.Permission.Take()
	config, err := r.Permission.Obtain(ctx)
	if err != nil {
		return
	}
	swap, _ := vmreinstall.SwapOf(config)
	recorded, fingerprints := swap.Encode(), r.readFingerprints(ctx, swap, config)
	if swap.AddFingerprints(fingerprints); swap.Encode() != recorded {
		_ = r.rewriteSwap(ctx, func(swap *vmreinstall.Swap) { swap.AddFingerprints(fingerprints) })
	}
}

// warnOfUnprovenOldDisks returns and names the unused disks that only have the names of a reinstall's old disks.
func warnOfUnprovenOldDisks(ctx context.Context, f *guests.Refresh) []string {
	unproven, _ := vmreinstall.Differing(ctx, f.Client, f.Inspection.Config) // The apply repeats a check that fails.
	if len(unproven) > 0 {
		f.Diags.AddWarning("An unused disk is kept, because it may not be an old disk of the reinstall",
			fmt.Sprintf("The notes of VM %d name %s as an old disk of an unfinished reinstall. The provider cannot prove that it is still the same volume, "+
				"as after a restore or a migration in Proxmox VE. So no apply deletes it, and a revert does not bring it back. "+
				"In Proxmox VE, attach it if you need its data, and otherwise remove it. Until then, a destroy of the VM follows on_destroy.unknown_disks.",
				f.State.VMID(), strings.Join(unproven, ", ")))
	}
	return unproven
}

// rewriteSwap writes the record of an unfinished reinstall with a change.
func (r *reinstallWork) rewriteSwap(ctx context.Context, change func(*vmreinstall.Swap)) error {
	return r.Config.Write(ctx, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		swap, inProgress := vmreinstall.SwapOf(config)
		if !inProgress {
			return proxmox.ConfigUpdate{}, nil
		}
		change(&swap)
		return swap.Update(r.Guest, config)
	})
}
