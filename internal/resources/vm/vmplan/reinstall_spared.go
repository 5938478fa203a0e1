package vmplan

import (
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// The end of a reinstall leaves two kinds of disks unused instead of deleting them: those without a fingerprint, and
// in a revert those that the reinstall has not created.

// spareOldDisks decides that for the disks that are unused already.
func (d *vmDraft) spareOldDisks() {
	saved := d.reinstalls.Saved
	for _, volid := range d.keepableDisks(d.Change) {
		returns := d.Decided.Rebuild.Returns() && slices.Contains(saved.Originals, volid)
		if !returns && (slices.Contains(saved.Unproven, volid) || d.isSparedByRevert(volid)) {
			d.Decided.SparedDisks = append(d.Decided.SparedDisks, volid)
		}
	}
}

func (d *vmDraft) isSparedByRevert(volid string) bool {
	return slices.Contains(d.reinstalls.Saved.Irreplaceable, volid) && d.reinstalls.NamesFormerSource(d.Plan, d.State)
}

// withoutSpared removes the spared disks from a list.
func withoutSpared(c *guestplan.Change, volids []string) []string {
	return slices.DeleteFunc(volids, func(volid string) bool { return slices.Contains(c.Decided.SparedDisks, volid) })
}

// planDeletionOnReturn plans the deletion of a slot's disk for the case that the slot gets its old disk back.
func (d *vmDraft) planDeletionOnReturn(slot, when string) {
	if !slices.Contains(d.reinstalls.Saved.Irreplaceable, d.OwnVolume(slot)) {
		d.PlanDeletion(slot, when)
	}
}

// hasOpenUnusedSlots reports whether it is unknown which unused slots the spared disks have in the end.
func (d *vmDraft) hasOpenUnusedSlots(hasUnknownSource bool) bool {
	saved := d.reinstalls.Saved
	sparesAttached := slices.ContainsFunc(d.Decided.SparedDisks, func(volid string) bool { return !slices.Contains(saved.Detached, volid) })
	wasSwapped := saved.Swapped || saved.Again
	maySpareMore := hasUnknownSource && wasSwapped && len(saved.Irreplaceable) > len(saved.Originals)
	return sparesAttached || maySpareMore
}

// announceSpared names the spared disks.
func (d *vmDraft) announceSpared() {
	spared := d.Decided.SparedDisks
	if len(spared) == 0 || d.Decided.OldDisks == guests.KeepOldDisks {
		return
	}
	summary, cause := "A replaced disk without a fingerprint is not deleted", "Nothing proves that these are still the volumes that the reinstall has replaced."
	switch {
	case !slices.ContainsFunc(spared, d.isSparedByRevert):
	case d.Decided.Rebuild.Returns():
		summary, cause = "The revert keeps disks that the reinstall did not create", "A revert deletes only the reinstall's own disks."
	default:
		summary = "The revert cannot bring the old disks back, and keeps them"
		cause = "The VM gets a new installation of its former source, because an old disk is gone, has changed, or has lost its slot."
	}
	d.Diags.AddAttributeWarning(settings.At(vmsettings.ReinstallGroup.Name), summary,
		fmt.Sprintf("VM %d keeps %s as unused disks. To use one of them again, %s. Otherwise remove it in Proxmox VE: until then, "+
			"a destroy of the VM follows on_destroy.unknown_disks. %s", d.State.VMID(), strings.Join(spared, ", "), attachOldDisk, cause))
}
