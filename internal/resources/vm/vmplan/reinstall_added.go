package vmplan

import (
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle/vmreinstall"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
)

// extraDisks is what a reinstall does with the disks that only a template has.
type extraDisks struct {
	// added are those of the new template that the VM gets, and leftOut the slots of those that it cannot get.
	added   vmreinstall.Additions
	leftOut []string
	// earlier are the slots of those that an unfinished reinstall has added, and that go if the VM gets its old disks back.
	earlier []string
	// unproven are the slots of those that somebody may have replaced since.
	unproven []string
}

// findExtraDisks adds the disks that only the new template has to the new disks.
func (d *vmDraft) findExtraDisks() {
	if !d.sourcesKnown || d.reinstalls.HasSwapped(d.Plan) {
		return
	}
	d.extra.added, d.extra.leftOut = vmmodel.ExtraDisks(d.Config, d.Plan, d.NewDisks, d.reinstalled, d.reinstallFrom)
	d.extra.leftOut = slices.DeleteFunc(d.extra.leftOut, func(slot string) bool { return slices.Contains(d.Removed("disks"), slot) })
	for slot, disk := range d.extra.added {
		d.NewDisks[slot] = disk.Volume
	}
}

// planExtraDisks adds the effects on extra disks to those on the others, and returns their lines for the plan's warning.
func (d *vmDraft) planExtraDisks(effects map[string]attr.Value) (lines []string) {
	for _, slot := range slices.Sorted(maps.Keys(d.extra.added)) {
		d.Decided.Touches = append(d.Decided.Touches, slot)
		effects[slot], lines = types.StringValue(vmmodel.DiskAdded), append(lines, "  "+slot+": added as a copy of "+d.NewDisks[slot])
	}
	for _, slot := range d.extra.leftOut {
		lines = append(lines, "  The template's disk "+slot+" is left out, because the VM has another drive in that slot. To get it, free the slot first.")
	}
	if d.Decided.Rebuild.Returns() {
		for _, slot := range d.extra.unproven {
			lines = append(lines, "  "+slot+" is not proven to be the disk that the unfinished reinstall has added. If nothing needs its data, remove it in Proxmox VE.")
		}
	}
	if !d.sourcesKnown && vmmodel.IsClone(d.Plan) {
		lines = append(lines, "  A disk that only the new template has is added if its slot is free, and is otherwise left out.")
	}
	for _, slot := range d.extra.earlier {
		switch {
		case d.Decided.Rebuild.Returns():
			d.PlanDeletion(slot, "which the unfinished reinstall has added")
		case d.mayRestoreOldDisks():
			d.PlanDeletion(slot, "if the VM gets its old disks back")
		case guests.RollsBack(d.Plan):
			d.PlanDeletion(slot, "if the VM is rolled back")
		}
	}
	return lines
}

// mayRestoreOldDisks reports whether an unknown value decides if the plan reverts an unfinished reinstall.
func (v *vmFacts) mayRestoreOldDisks() bool {
	return v.reinstalls.Saved.From != "" && v.reinstalls.Possible
}

// writeExtraDisks fills the slots that the reinstall adds a disk to, and empties those that its revert takes one from.
func (v *vmFacts) writeExtraDisks(c *guestplan.Change, values *predict.Values) {
	for slot, disk := range v.extra.added {
		switch {
		case v.reinstalls.Wanted:
			values.Set(slot, predict.CopyOf(disk.Text(), storageOfNew(c, slot)))
		case settings.IsNull(c.Config.Disks()[slot]):
			values.Set(slot, predict.Unknown)
		}
	}
	for _, slot := range v.extra.earlier {
		if c.Decided.Rebuild.Returns() {
			values.Set(slot, predict.Value{})
		} else if v.mayRestoreOldDisks() {
			values.Set(slot, predict.Unknown)
		}
	}
}
