package vmplan

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/engine/guestcheck"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle/vmreinstall"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
)

// The disks that an unfinished reinstall has detached are the way back. They stay until an apply sees
// the VM ready, or a plan names their loss.

// oldDisks returns the volumes that an unfinished reinstall has detached, except those that the
// configuration attaches.
func (v *vmFacts) oldDisks(c *guestplan.Change) []string {
	old := slices.Clone(v.reinstalls.Saved.Detached)
	for _, disk := range c.Elements("disks") {
		old = slices.DeleteFunc(old, func(volid string) bool { return volid == settings.TextOf(disk["attach"]) })
	}
	return old
}

// keepableDisks returns the old disks that no earlier apply has begun to delete.
func (v *vmFacts) keepableDisks(c *guestplan.Change) []string {
	return slices.DeleteFunc(v.oldDisks(c), func(volid string) bool { return slices.Contains(guests.DeletableLeftovers(c.Known), volid) })
}

// decideOldDisks decides when the apply may delete the old disks.
func (v *vmFacts) decideOldDisks(c *guestplan.Change) guests.OldDisks {
	r := v.reinstalls
	wasSwapped := r.Saved.Swapped || r.Saved.Again
	if len(v.keepableDisks(c)) == 0 || !wasSwapped {
		return guests.DeleteOldDisks
	}
	staysRolledBack := r.Saved.Returned && !r.ReplacesDisks(c.Plan)
	if c.Decided.Rebuild.Returns() || staysRolledBack {
		return guests.DeleteOldDisks
	}
	resumes := r.StartsAgain()
	runs := c.WillRun(resumes)
	// The reinstall of a stopped VM never waits, so its system has not failed.
	isFirstAttempt := !r.Saved.Again && !r.Saved.Kept
	neverTried := r.Saved.Stopped && isFirstAttempt && c.State.Status() == guests.PowerStopped
	hadChecks := r.Saved.Kept || guestplan.ChecksReadiness(c.State)
	dropsChecks := hadChecks && !r.ReplacesDisks(c.Plan)
	switch {
	case awaitsReadiness(c, resumes):
		return guests.DeleteOldDisksOnceReady
	case runs && dropsChecks, !runs && !neverTried:
		return guests.KeepOldDisks
	}
	return guests.DeleteOldDisks
}

// mayDecideOldDisksAgain reports whether an unknown value decides if the old disks are kept.
func (v *vmFacts) mayDecideOldDisksAgain(c *guestplan.Change, hasUnknownSource bool) bool {
	hasUnknownChecks := c.HasUnknown("wait_for") || !settings.IsFullyKnown(c.Config.Values[guestschema.RollingName])
	dependsOnSource := c.Decided.OldDisks != guests.DeleteOldDisksOnceReady
	awaitsSource := hasUnknownSource && dependsOnSource
	isUndecided := c.HasUnknownPower() || hasUnknownChecks || awaitsSource
	return len(v.keepableDisks(c)) > 0 && isUndecided
}

// usesStagedDisk reports whether the new disk that an unfinished reinstall has left in a spare slot is swapped in.
func (v *vmFacts) usesStagedDisk(c *guestplan.Change, spare string) bool {
	resumes := c.Decided.Rebuild.Exchanges() && !c.Decided.Rebuild.Restores() && c.Decided.Rebuild.Digest == v.reinstalls.Saved.Source
	return resumes && c.ReplacesDisk(vmreinstall.StagedFor(c.Device(spare)))
}

// discardedSlots returns the spare slots with a new disk of an unfinished reinstall that the update deletes.
func (v *vmFacts) discardedSlots(c *guestplan.Change) []string {
	if !c.Decided.Rebuild.Runs() {
		return nil
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(c.State.Devices())), func(slot string) bool {
		return !vmreinstall.IsStaged(c.Device(slot)) || v.usesStagedDisk(c, slot)
	})
}

// checkDiscardedDisks rejects the cleanup of an unfinished reinstall if a snapshot refers to one of its new disks.
func (v *vmFacts) checkDiscardedDisks(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	guestcheck.RejectSnapshottedDeletions(ctx, c, f, v.discardedSlots(c), "The disk is a copy for an unfinished reinstall, which the VM no longer needs.")
}

// checkRevertedRemovals rejects the removal of a disk whose slot gets its old disk back. The plan shows the new
// disk there, but the apply would remove the old one.
func checkRevertedRemovals(c *guestplan.Change, f *guestplan.Findings) {
	for _, slot := range c.Removed("disks") {
		if c.Decided.Rebuild.Returns() && c.ReplacesDisk(slot) {
			f.AddAttributeError(settings.At("disks"), fmt.Sprintf("Cannot remove %s of %s: this plan gives the slot its old disk back", slot, vmmodel.Kind.Describe(c.State)),
				"The plan reverts an unfinished reinstall. Keep "+slot+" in disks for this apply, and remove it in the next one.")
		}
	}
}

// planReplacedDisk adds a disk that the reinstall replaces, or has replaced, to the deletions.
func (d *vmDraft) planReplacedDisk(slot string) {
	r := d.reinstalls
	d.Decided.Touches = append(d.Decided.Touches, slot)
	switch {
	case !r.ReplacesDisks(d.Plan) && guests.RollsBack(d.Plan):
		d.planDeletionOnReturn(slot, "if the VM is rolled back")
	case !r.ReplacesDisks(d.Plan), d.Decided.OldDisks == guests.KeepOldDisks:
	case d.isSparedByRevert(d.OwnVolume(slot)):
		d.Decided.SparedDisks = append(d.Decided.SparedDisks, d.OwnVolume(slot))
	case r.Wanted && d.sourcesKnown, d.Reinstall.Happens == predict.Yes && slot == d.systemDisk(d.Change):
		d.PlanDeletion(slot, "")
	default:
		d.PlanDeletion(slot, "if the reinstall replaces it")
	}
}

// planKeptDisk records a disk that the reinstall keeps. If an unfinished reinstall has already replaced
// it, planKeptDisk returns what the plan's warning adds about that.
func (d *vmDraft) planKeptDisk(slot string) string {
	d.KeptVolumes = append(d.KeptVolumes, d.OwnVolume(slot))
	swap, _ := vmreinstall.SwapOf(d.reinstalled)
	if !slices.Contains(d.oldDisks(d.Change), swap.Originals[slot]) {
		return ""
	}
	detail := ". " + d.describeLateKeep(swap.Originals[slot])
	switch {
	case d.mayRestoreOldDisks():
		d.planDeletionOnReturn(slot, "if the VM gets its old disks back")
		return ", unless the VM gets its old disks back" + detail
	case guests.RollsBack(d.Plan) && d.Decided.OldDisks != guests.KeepOldDisks:
		d.planDeletionOnReturn(slot, "if the VM is rolled back")
		return ", unless a rollback gives the slot its old disk back" + detail
	}
	return detail
}

// planUnfinishedDeletions adds what an unfinished reinstall has left to the deletions: its old disks,
// unless the VM gets them back, and new ones that it no longer needs.
func (d *vmDraft) planUnfinishedDeletions() {
	for _, slot := range d.discardedSlots(d.Change) {
		d.PlanDeletion(slot, "a copy for an unfinished reinstall")
	}
	if d.Decided.OldDisks == guests.KeepOldDisks {
		return
	}
	returning := slices.Collect(maps.Values(d.NewDisks))
	old := slices.DeleteFunc(d.oldDisks(d.Change), func(volid string) bool { return slices.Contains(returning, volid) })
	when := "which a reinstall has replaced"
	if d.reinstalls.Saved.Returned {
		when = "which a failed reinstall has left unused"
	} else if d.reinstalls.HasUnfinishedRestore() {
		when = "which a restore has replaced"
	}
	if d.Decided.OldDisks == guests.DeleteOldDisksOnceReady {
		when += ", once the VM is ready"
	}
	d.PlanUnusedDeletion(when, withoutSpared(d.Change, old)...)
}

// checkOldDisksDeletable rejects a reinstall that ends on a protected VM. Its last call deletes the old
// disks, which PVE does not allow then.
func (v *vmFacts) checkOldDisksDeletable(c *guestplan.Change, f *guestplan.Findings) {
	isRejected := v.reinstalled != nil && !c.Decided.Rebuild.Returns() && v.reinstalled.Get("protection") == "1" // By checkReinstall.
	deletesOldDisks := c.Decided.Rebuild.Runs() && len(c.Decided.Deletes) > 0
	if deletesOldDisks && !isRejected && settings.IsTrue(c.Predicted("protection")) {
		f.AddAttributeError(settings.At("protection"), fmt.Sprintf("Cannot reinstall VM %d: it would be protected", c.State.VMID()),
			"The old disks are deleted last, which Proxmox VE does not allow for a protected VM. Set protection = false, and turn it on in a later apply.")
	}
}

// planSwap records what a reinstall does with the VM's old and new disks.
func (d *vmDraft) planSwap() {
	if !d.Decided.Rebuild.Runs() {
		return
	}
	r, effects := d.reinstalls, d.Plan.Values[vmmodel.ReinstallationName]
	isOpen := effects.IsUnknown() // The plan that the apply repeats may decide otherwise which disks the VM gets.
	swap := predict.Swap{Old: withoutSpared(d.Change, d.oldDisks(d.Change)), Originals: r.Saved.Originals, Unused: r.Saved.Unused}
	for _, slot := range slices.Sorted(maps.Keys(d.State.Devices())) {
		switch {
		case vmreinstall.IsStaged(d.Device(slot)):
			swap.Staged = append(swap.Staged, slot)
		case isOpen && guestconfig.DiskSlots.Has(slot):
			swap.Most++
		case r.ReplacesDisks(d.Plan) && vmmodel.IsReplaced(settings.Entries(effects)[slot]):
			swap.Least, swap.Most = swap.Least+1, swap.Most+1
		}
	}
	if isOpen && r.Wanted && !r.Saved.Swapped {
		swap.Least = min(1, swap.Most)
	}
	if d.restore.replacesSettings && r.ReplacesDisks(d.Plan) { // The VM is stopped even if it only gets or loses disks.
		swap.Least, swap.Most = max(1, swap.Least), max(1, swap.Most)
	}
	swap.Restores = predict.Known(d.Decided.Rebuild.Returns()).Unless(isOpen && len(swap.Originals) > 0)
	swap.CopiesEFIDisk = predict.Known(d.Decided.CopiesEFIDisk).Unless(isOpen && hasLinkedEFIDisk(d.Change))
	swap.KeepsOld = predict.Known(d.Decided.OldDisks == guests.KeepOldDisks).Unless(d.mayDecideOldDisksAgain(d.Change, isOpen) || d.hasOpenUnusedSlots(isOpen))
	d.Swap = swap
}
