package guestplan

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// A source can change without an edit, such as a template that a data source finds by its name. Failing the plan for it
// would block -replace, for which the CLI plans an update first, and every plan after an image pipeline has run. So the
// guest keeps its source, and only new guests get the configured one.

// newSource is a configured template, image or backup that an existing guest does not get.
type newSource struct {
	at path.Path
	// value is unknown for a template that the run creates.
	value attr.Value
}

// PlanSource plans an attribute that names what an existing guest was created from, and whose configured value only a
// replacement could put into effect.
func (d *Draft) PlanSource(ctx context.Context, at path.Path) {
	config := d.Config.At(at)
	isNew := !config.IsUnknown() || (d.namesClonedGuest(at) && d.FollowsTemplate(ctx, d.Kind.SourceAttribute))
	if !isNew && d.namesClonedGuest(at) {
		d.HasUndecidedSource = true
	}
	switch {
	case config.Equal(d.State.At(at)):
	case d.Decided.Rebuild.Restores(): // The guest gets its system from the backup, so the source is only recorded.
		d.Plan.SetAt(at, config)
	case !d.followsNewSource():
		if isNew {
			d.newSources = append(d.newSources, newSource{at, config})
		}
		d.keepSource(ctx, at)
	case isNew:
		d.Plan.SetAt(at, config)
		d.ReplaceAsAsked(at)
	default:
		d.WarnUndecided(at)
		d.keepSource(ctx, at)
	}
}

// namesClonedGuest reports whether an attribute has the VMID of the template or container that the guest is cloned from.
func (c *Change) namesClonedGuest(at path.Path) bool { return at.String() == c.Kind.SourceAttribute }

// keepSource gives the later steps of the plan the state's value as the configured one, as ignore_changes would.
func (d *Draft) keepSource(ctx context.Context, at path.Path) {
	prior := d.State.At(at)
	d.Config = d.Config.Clone()
	d.Config.SetAt(at, prior)
	d.Plan.SetAt(at, prior)
	if prior.IsNull() {
		handover.PlanOf(ctx).HasOtherKeys = true
	}
}

// keepsOldSource reports whether the guest stays although its configured source is another one.
func (d *Draft) keepsOldSource() bool {
	return len(d.newSources) > 0 && !d.isReplaced() && !d.isInDestroy()
}

// checkNewSources reports that the guest keeps its source, and rejects that for a linked clone whose template goes.
func (d *Draft) checkNewSources(ctx context.Context) {
	if !d.keepsOldSource() {
		return
	}
	for _, source := range d.newSources {
		if d.namesClonedGuest(source.at) {
			d.rejectStayingLinkedClone(ctx, source.at)
		}
		switch replace := d.Config.Values[guestschema.ReplaceName]; {
		case replace.IsUnknown():
			d.WarnUndecidedUpdate(settings.At(guestschema.ReplaceName))
		case replace.IsNull() && d.Defaults.Replace == "" && !d.Diags.HasError():
			d.warnOfNewSource(source)
		}
	}
}

// warnOfNewSource has one summary for all guests, so that the CLI folds the warnings. It is also shown with -replace.
func (d *Draft) warnOfNewSource(source newSource) {
	value := "a template that this run creates"
	if !source.value.IsUnknown() {
		value = source.value.String()
	}
	inPlace := "To give it the new system in place, set reinstall = {}, which erases its system disk and keeps the other disks."
	if slot := d.dataDiskOf(source); slot != "" {
		inPlace = "To copy the new image in place, set reinstall = {}, which erases both " + slot + " and the system disk."
	}
	switch source.at.String() {
	case guestschema.RestoreFromName:
		inPlace = "To restore that backup in place, give restore_trigger a new value."
	case "clone_from":
		inPlace = "A reinstall, which keeps the mount points, needs template instead of clone_from."
	}
	d.Diags.AddAttributeWarning(source.at, "A new source does not change an existing guest",
		fmt.Sprintf("%s is now %s, which only new guests get: %s keeps its system and its data, unless the plan shows its replacement.\n\n"+
			`To keep it without this warning, set replace = "never". %s To destroy it with all its disks and create it again, use -replace, or set replace = "auto".`,
			source.at, value, d.Kind.Describe(d.State), inPlace))
}

// dataDiskOf returns the slot of the disk that a source is the image of, or "" if the guest's system may come from it.
func (c *Change) dataDiskOf(source newSource) string {
	if slot, boot := c.Kind.SlotAt(source.at), c.bootDisk(); boot != "" && slot != boot {
		return slot
	}
	return ""
}

// bootDisk returns the slot that a VM boots from, or "" if that is not known.
func (c *Change) bootDisk() string {
	slot, _ := (&guestconfig.Config{Current: c.bootValues()}).BootDisk()
	return slot
}

// rejectBootHardware rejects the edits that were probably meant for the new image, and with which the old system may not
// boot. It reports whether it has, because further checks would judge those edits as changes of the old system.
func (d *Draft) rejectBootHardware() bool {
	if !d.keepsOldSource() || d.isAskedToStay() {
		return false
	}
	i := slices.IndexFunc(d.newSources, func(s newSource) bool {
		return s.at.String() != guestschema.RestoreFromName && (d.dataDiskOf(s) == "" || d.Differs("boot_order"))
	})
	if i < 0 || !d.Changes() {
		return false
	}
	edits := d.bootEdits()
	if len(edits) > 0 {
		at := d.newSources[i].at
		d.Diags.AddAttributeError(at, fmt.Sprintf("Cannot change the boot hardware of %s while its source differs", d.Kind.Describe(d.State)),
			fmt.Sprintf("The new %s does not change an existing VM, and its present system may not boot after the change of %s.\n\n"+
				`If the change is meant for the present system, set replace = "never", which keeps its data. `+
				`To give the VM the new system, set reinstall = {}, which erases its system disk, or replace = "auto", which destroys it with all its disks; -replace needs that too.`,
				at, strings.Join(edits, ", "))+pastRefusal)
	}
	return len(edits) > 0
}

// bootEdits returns the changed attributes that decide whether and from where a VM boots.
func (c *Change) bootEdits() (edits []string) {
	c.EachChange(func(s *settings.Setting, at path.Path, _, _ attr.Value) {
		if s.BootHardware || s.Key == guests.BootKey {
			edits = append(edits, at.String())
		}
	})
	for _, r := range c.Reverts().Changed() {
		if r.Row.BootHardware {
			edits = append(edits, r.String())
		}
	}
	if boot := c.bootDisk(); boot != "" && (c.movesEntryOf(boot) || c.Decided.SlotMoves.Reversed()[boot] != "") {
		edits = append(edits, settings.At("disks").AtMapKey(boot).String())
	}
	return edits
}

// movesEntryOf reports whether the entry of a disk is removed while one for a new disk is added.
func (c *Change) movesEntryOf(slot string) bool {
	if _, isListed := c.Config.Disks()[slot]; isListed || !c.Applied.Has(settings.At("disks").AtMapKey(slot)) {
		return false
	}
	for other := range c.Elements("disks") {
		if c.Device(other) == "" {
			return true
		}
	}
	return false
}

// rejectStayingLinkedClone fails the plan if the run destroys the template that the guest's volumes depend on. All clones
// of one template share one error.
func (d *Draft) rejectStayingLinkedClone(ctx context.Context, at path.Path) {
	template := d.State.Integer(d.Kind.SourceAttribute)
	if d.Client == nil || !d.Data.Run().Guest(template).Template.IsDestroyed {
		return
	}
	// The template's own plan warns if the clones cannot be listed.
	clones, _ := guests.LinkedClonesOf(ctx, d.Kind, d.Client, template, func(string) bool { return true })
	if !slices.ContainsFunc(clones, func(clone proxmox.Resource) bool { return clone.VMID == d.State.VMID() }) {
		return
	}
	tfbase.OnceInPlans(ctx, d.Data.Facts, fmt.Sprint("staying clones of ", template), func() {
		d.Diags.AddAttributeError(at, fmt.Sprintf("Cannot replace template %d: its linked clones stay", template),
			fmt.Sprintf("A new template does not change an existing guest, and Proxmox VE does not destroy a template while these depend on it:\n%s\n\n"+
				"To keep them, first make them full copies by moving their disks to another storage, or keep the old template as a resource of its own. "+
				`To destroy them with all their disks and clone them again, set replace = "auto" on them, also for -replace or replace_triggered_by.`, listClones(ctx, d.Client, d.Kind, clones))+pastRefusal)
	})
}
