package vmplan

import (
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// attachOldDisk is the way to the data of an old disk that no revert brings back.
const attachOldDisk = "add a disk in a free slot, and set attach to the old volume"

// announceUnfinished warns of what the apply does with an unfinished reinstall.
func (d *vmDraft) announceUnfinished() {
	if !d.reinstalls.Unfinished || d.Decided.Rebuild.Returns() || d.reinstalls.HasUnfinishedRestore() {
		return
	}
	old, keepable := strings.Join(withoutSpared(d.Change, d.oldDisks(d.Change)), ", "), strings.Join(withoutSpared(d.Change, d.keepableDisks(d.Change)), ", ")
	summary, effect := "An unfinished reinstall is cleaned up by this apply", "cleans it up, which deletes no disk that the VM has used"
	switch {
	case d.reinstalls.Saved.Returned && old != "":
		verb := "deletes "
		if d.Decided.OldDisks == guests.KeepOldDisks {
			verb = "keeps "
		}
		summary, effect = "The VM has its old disks back from a failed reinstall", verb+old+", which the failed reinstall has left unused"
	case d.Decided.OldDisks == guests.KeepOldDisks:
		summary = "The old disks of an unfinished reinstall are kept"
		wayBack := "Reverting the configuration brings them back. "
		if d.reinstalls.Saved.From == "" {
			wayBack = "A revert cannot bring them back. To use one of them again, " + attachOldDisk + ". "
		}
		effect = "cannot see the VM ready, and keeps " + strings.Join(d.keepableDisks(d.Change), ", ") + " as unused disks. " + wayBack +
			"They are deleted by an apply in which the VM runs and passes wait_for or the checks of rolling_update. To give them up earlier, delete them in Proxmox VE"
	case d.Decided.OldDisks == guests.DeleteOldDisksOnceReady && keepable != "":
		summary, effect = "An unfinished reinstall is finished if the VM is ready", "deletes "+keepable+" once the VM is ready, and otherwise keeps its old disks"
	case old != "" && keepable == "":
		effect = "finishes the deletion of " + old
	case old != "" && awaitsReadiness(d.Change, d.reinstalls.StartsAgain()):
		summary, effect = "The way back from a reinstall is lost", "deletes "+old+". To keep the data of an old disk, "+attachOldDisk
	case old != "":
		summary = "The way back from a reinstall is lost"
		effect = "deletes " + old + " without checking that the new system works. To keep the old disks until then, let the VM run, and set wait_for"
	case d.reinstalls.ReplacesDisks(d.Plan):
		return
	}
	d.Diags.AddAttributeWarning(settings.At(vmsettings.ReinstallGroup.Name), summary,
		fmt.Sprintf("VM %d has an unfinished reinstall. The apply %s.\n\n", d.State.VMID(), effect)+d.listLateKeeps()+
			"If the reinstall has stopped the VM, the apply starts it, unless power says otherwise. With reboot = \"auto\", it restarts a running VM that has pending changes.")
}

// listLateKeeps returns paragraphs about the slots of reinstall.keep whose disks the unfinished reinstall has replaced.
func (d *vmDraft) listLateKeeps() string {
	r, kept, keepable := d.reinstalls, vmmodel.KeptDisks(d.Plan), withoutSpared(d.Change, d.keepableDisks(d.Change))
	switch {
	case len(keepable) == 0, r.Saved.Returned:
		return ""
	case !vmmodel.KnowsKeep(d.Plan), len(kept) > 0 && len(r.Saved.Replaced) == 0:
		return "reinstall.keep does not protect the data of the disks that the reinstall has already replaced. " + d.wayToOldData() + "\n\n"
	case r.Wanted || r.Possible:
		return "" // planEffects lists every disk.
	}
	var list strings.Builder
	for _, slot := range kept {
		hasDisk := d.Device(slot) != "" && !slices.Contains(d.Removed("disks"), slot)
		if old := r.Saved.Replaced[slot]; hasDisk && slices.Contains(keepable, old) {
			fmt.Fprintf(&list, "%s: %s. %s\n\n", slot, vmmodel.DiskKept, d.describeLateKeep(old))
		}
	}
	return list.String()
}

// describeLateKeep tells that a kept disk has already replaced the old one.
func (v *vmFacts) describeLateKeep(old string) string {
	return "This is the new disk of the unfinished reinstall, not " + old + ", which has the slot's earlier data. " + v.wayToOldData()
}

// wayToOldData tells how to keep the data of an old disk.
func (v *vmFacts) wayToOldData() string {
	if v.reinstalls.Saved.From == "" {
		return "To keep that data, " + attachOldDisk + "."
	}
	return "To keep that data, apply the configuration from before the first unfinished reinstall instead."
}
