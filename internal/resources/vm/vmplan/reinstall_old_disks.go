package vmplan

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle/vmreinstall"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// The disks that an unfinished reinstall has detached are the way back. They stay until an apply sees
// the VM ready, or a plan names their loss.

// oldDisks returns the volumes that an unfinished reinstall has detached, except those that the
// configuration attaches.
func (d *vmDraft) oldDisks() []string {
	old := slices.Clone(d.reinstalls.Saved.Detached)
	for _, disk := range d.Elements("disks") {
		old = slices.DeleteFunc(old, func(volid string) bool { return volid == settings.TextOf(disk["attach"]) })
	}
	return old
}

// keepableDisks returns the old disks that no earlier apply has begun to delete.
func (d *vmDraft) keepableDisks() []string {
	return slices.DeleteFunc(d.oldDisks(), func(volid string) bool { return slices.Contains(guests.LeftoversOf(d.State), volid) })
}

// decideOldDisks decides when the apply may delete the old disks.
func (d *vmDraft) decideOldDisks() guests.OldDisks {
	r := d.reinstalls
	wasSwapped := r.Saved.Swapped || r.Saved.Again
	if len(d.keepableDisks()) == 0 || !wasSwapped || d.Decided.RestoresOldDisks {
		return guests.DeleteOldDisks
	}
	runs := d.WillRun(!r.Saved.Stopped && !r.Saved.Kept)
	// The reinstall of a stopped VM never waits, so its system has not failed.
	neverTried := r.Saved.Stopped && !r.Saved.Again && !r.Saved.Kept && d.State.Status() == guests.PowerStopped
	hadChecks := r.Saved.Kept || guestplan.ChecksReadiness(d.State)
	dropsChecks := hadChecks && !r.ReplacesDisks(d.Plan)
	switch {
	case runs && guestplan.ChecksReadiness(d.Plan):
		return guests.DeleteOldDisksOnceReady
	case runs && dropsChecks, !runs && !neverTried:
		return guests.KeepOldDisks
	}
	return guests.DeleteOldDisks
}

// mayDecideOldDisksAgain reports whether an unknown value decides if the old disks are kept.
func (d *vmDraft) mayDecideOldDisksAgain(hasUnknownSource bool) bool {
	hasUnknownChecks := d.HasUnknown("wait_for") || !settings.IsFullyKnown(d.Config.Values[guestschema.RollingName])
	dependsOnSource := d.Decided.OldDisks != guests.DeleteOldDisksOnceReady
	return len(d.keepableDisks()) > 0 && (d.HasUnknownPower() || hasUnknownChecks || hasUnknownSource && dependsOnSource)
}

// usesStagedDisk reports whether the new disk that an unfinished reinstall has left in a spare slot is swapped in.
func (d *vmDraft) usesStagedDisk(spare string) bool {
	resumes := d.Decided.ReplacesVolumes && d.Decided.SourceDigest == d.reinstalls.Saved.Source
	return resumes && d.replacesDisk(vmreinstall.StagedFor(d.Device(spare)))
}

// checkRevertedRemovals rejects the removal of a disk whose slot gets its old disk back. The plan shows the new
// disk there, but the apply would remove the old one.
func (d *vmDraft) checkRevertedRemovals() {
	for _, slot := range guestplan.Removed("disks", d.Applied, d.Config) {
		if d.Decided.RestoresOldDisks && d.replacesDisk(slot) {
			d.Diags.AddAttributeError(settings.At("disks"), fmt.Sprintf("Cannot remove %s of %s: this plan gives the slot its old disk back", slot, vmmodel.Kind.Describe(d.State)),
				"The plan reverts an unfinished reinstall. Keep "+slot+" in disks for this apply, and remove it in the next one.")
		}
	}
}

// planReplacedDisk adds a disk that the reinstall replaces, or has replaced, to the deletions.
func (d *vmDraft) planReplacedDisk(slot string) {
	r := d.reinstalls
	d.Decided.Touches = append(d.Decided.Touches, slot)
	switch {
	case !r.ReplacesDisks(d.Plan) && vmmodel.RollsBack(d.Plan):
		d.PlanDeletion(slot, "if the VM is rolled back")
	case !r.ReplacesDisks(d.Plan), d.Decided.OldDisks == guests.KeepOldDisks:
	case r.Wanted && d.sourcesKnown:
		d.PlanDeletion(slot, "")
	default:
		d.PlanDeletion(slot, "if the reinstall replaces it")
	}
}

// planUnfinishedDeletions adds what an unfinished reinstall has left to the deletions: its old disks,
// unless the VM gets them back, and new ones that it no longer needs.
func (d *vmDraft) planUnfinishedDeletions() {
	for _, slot := range slices.Sorted(maps.Keys(d.State.Devices())) {
		if vmreinstall.IsStaged(d.Device(slot)) && !d.usesStagedDisk(slot) {
			d.PlanDeletion(slot, "a copy for an unfinished reinstall")
		}
	}
	if d.Decided.OldDisks == guests.KeepOldDisks {
		return
	}
	returning := slices.Collect(maps.Values(d.sources))
	old := slices.DeleteFunc(d.oldDisks(), func(volid string) bool { return slices.Contains(returning, volid) })
	when := "which a reinstall has replaced"
	if d.Decided.OldDisks == guests.DeleteOldDisksOnceReady {
		when += ", once the VM is ready"
	}
	d.PlanUnusedDeletion(when, old...)
}

// checkOldDisksDeletable rejects a reinstall that ends on a protected VM. Its last call deletes the old
// disks, which PVE does not allow then.
func (d *vmDraft) checkOldDisksDeletable() {
	isRejected := d.vm != nil && !d.Decided.RestoresOldDisks && d.vm.Get("protection") == "1" // By checkReinstall.
	if d.RunsReinstall && len(d.Decided.Deletes) > 0 && !isRejected && settings.IsTrue(d.PlannedSettings()["protection"]) {
		d.Diags.AddAttributeError(settings.At("protection"), fmt.Sprintf("Cannot reinstall VM %d: it would be protected", d.State.VMID()),
			"The old disks are deleted last, which Proxmox VE does not allow for a protected VM. Set protection = false, and turn it on in a later apply.")
	}
}

// announceUnfinished warns of what the apply does with an unfinished reinstall.
func (d *vmDraft) announceUnfinished() {
	if !d.reinstalls.Unfinished || d.Decided.RestoresOldDisks {
		return
	}
	old, keepable := strings.Join(d.oldDisks(), ", "), strings.Join(d.keepableDisks(), ", ")
	summary, effect := "An unfinished reinstall will be cleaned up", "deletes no disk that the VM has used"
	switch {
	case d.Decided.OldDisks == guests.KeepOldDisks:
		summary = "The old disks of an unfinished reinstall are kept"
		effect = "cannot see the VM ready, and keeps " + keepable + " as unused disks. Reverting the configuration brings them back. " +
			"They are deleted by an apply in which the VM runs and passes wait_for or the checks of rolling_update. To give them up earlier, delete them in Proxmox VE"
	case d.Decided.OldDisks == guests.DeleteOldDisksOnceReady:
		summary, effect = "An unfinished reinstall will be finished if the VM is ready", "deletes "+keepable+" once the VM is ready, and otherwise keeps its old disks"
	case old != "" && keepable == "":
		effect = "finishes the deletion of " + old
	case old != "":
		summary = "The way back from a reinstall is lost"
		effect = "deletes " + old + " without checking that the new system works. To keep the old disks until then, let the VM run, and set wait_for"
	case d.reinstalls.ReplacesDisks(d.Plan):
		return
	}
	d.Diags.AddAttributeWarning(settings.At(vmsettings.ReinstallGroup.Name), summary,
		fmt.Sprintf("VM %d has an unfinished reinstall. The apply %s.\n\n", d.State.VMID(), effect)+
			"If the reinstall has stopped the VM, the apply starts it, unless power says otherwise. With reboot = \"auto\", it restarts a running VM that has pending changes.")
}
