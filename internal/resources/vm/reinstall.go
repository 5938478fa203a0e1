package vm

import (
	"context"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/engine/guestapply"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/lifecycle/vmreinstall"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
)

// reinstallWork stages the new disks of a reinstall, and looks after the old ones. [vmRebuild] calls it.
type reinstallWork struct {
	*guestapply.Shared
	Deadline   *guestapply.Deadline
	Permission *guestapply.Permission
	Power      *guestapply.Power
	Config     *guestapply.Config
	Volumes    *guestapply.Volumes
	DiskSwap   *guestapply.DiskSwap

	// found is the VM as the rebuild has found it.
	found *guestconfig.Config
	// wasLeftStopped is set if the VM is to run although it may be stopped, because an earlier run has not started it.
	wasLeftStopped bool
	// additions are the staged disks that get their options from the source.
	additions vmreinstall.Additions
	// mayHaveLeftClone is set if a temporary VM was not seen destroyed.
	mayHaveLeftClone bool
	// hasProvenOldDisks is set once the record of a reinstall names no unused disk but its own.
	hasProvenOldDisks bool
	// unproven are the old disks that an earlier run has left without a fingerprint.
	unproven []string
}

// awaitTasks waits for the tasks that change the VM's volumes, and returns its configuration afterwards.
func (r *reinstallWork) awaitTasks(ctx context.Context) (*guestconfig.Config, error) {
	r.Permission.Forget()
	if _, err := lifecycle.AwaitVolumeTasks(ctx, r.Client, r.Guest); err != nil {
		return nil, err
	}
	return r.Permission.Obtain(ctx)
}

// recordOwedStart takes from an earlier run's record whether the VM ran before.
func (r *reinstallWork) recordOwedStart(config *guestconfig.Config) {
	begun, isResumed := vmreinstall.SwapOf(config)
	wasRunning := isResumed && !begun.Stopped && begun.Phase != records.SwapKept
	r.wasLeftStopped = wasRunning || !r.State.Provisioned()
}

func (r *reinstallWork) recordFound(config *guestconfig.Config) { r.found = config }

func (r *reinstallWork) recordAdditions(additions vmreinstall.Additions) { r.additions = additions }

// expectLeftCopy records that a failed creation may have left a temporary VM.
func (r *reinstallWork) expectLeftCopy() { r.mayHaveLeftClone = true }

// hadNewDisks reports whether an earlier run has swapped other disks in.
func (r *reinstallWork) hadNewDisks() bool {
	begun, _ := vmreinstall.SwapOf(r.found)
	return begun.Again || begun.Swapped(r.found)
}

// addedSlots returns the slots with new disks that a destroy may delete from now on.
func (r *reinstallWork) addedSlots() []string {
	switch begun, _ := vmreinstall.SwapOf(r.found); r.Decided.Rebuild.Source {
	case guests.FromBackup:
		return r.slotsOfNewDisks()
	case guests.FromImage:
		return slices.AppendSeq(begun.AddedSlots(r.found), maps.Keys(r.additions))
	default:
		return nil
	}
}

func (r *reinstallWork) swapIn(ctx context.Context) error {
	return r.DiskSwap.SwapIn(ctx, r.wasLeftStopped, r.additions, r.listedDisks())
}

// listedDisks returns the slots that keep an added disk if the VM gets its old disks back.
func (r *reinstallWork) listedDisks() []string {
	if r.Decided.Rebuild.Restores() {
		return nil
	}
	return vmmodel.ListedDisks(r.Managed, r.Applied)
}

// finishSwap ends the rebuild. The old disks in the argument inUse stay as unused disks, like those that the plan spares.
func (r *reinstallWork) finishSwap(ctx context.Context, inUse ...string) error {
	if err := r.DiskSwap.Finish(ctx, append(r.currentIDs(slices.Concat(r.Decided.SparedDisks, r.unproven)), inUse...)); err != nil {
		return err
	}
	vmmodel.PrivateReinstall.Drop(ctx, r.Private, r.Diags)
	return nil
}

// unstageEarlier deletes the new disks that a killed apply has left on a VM that now gets no turn. A
// restart would attach them beside the old ones.
func (r *reinstallWork) unstageEarlier(ctx context.Context) error {
	config, err := r.DiskSwap.ReadStaged(ctx)
	if err != nil {
		return err
	}
	begun, _ := vmreinstall.SwapOf(config)
	if !vmreinstall.HasStaged(config) || begun.Again || begun.Swapped(config) {
		return nil
	}
	if begun.Copies {
		if err := destroyLeftCopies(ctx, r.Client, r.Guest, false, r.Diags); err != nil {
			return err
		}
	}
	return r.unstage(ctx)
}

func (r *reinstallWork) unstage(ctx context.Context) error {
	if _, err := vmreinstall.DiscardStaged(ctx, r.Client, r.Guest, nil, ""); err != nil {
		return err
	}
	return r.finishSwap(ctx)
}
