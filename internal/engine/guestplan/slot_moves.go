package guestplan

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// planSlotMoves decides which disks of an existing VM move to other slots. All later steps see them there.
func (d *Draft) planSlotMoves(ctx context.Context) {
	named, applied := guests.SlotMovesIn(d.Config), guests.SlotMovesIn(d.State)
	if len(named)+len(applied) == 0 || d.Creates() || d.IsGone() {
		return
	}
	drives := d.Kind.DrivesIn(d.State)
	moves := named.PossibleIn(drives)
	for slot, former := range applied.Reversed().PossibleIn(drives) {
		if moves[slot] == "" && moves.Reversed()[former] == "" && d.revertsMove(slot, former) {
			moves = moves.With(guests.SlotMoves{slot: former})
		}
	}
	if len(moves) == 0 {
		return
	}
	for _, from := range moves.Sources() {
		d.warnOfLostOptions(from, moves[from], drives[from])
		d.Decided.Touches = append(d.Decided.Touches, from, moves[from])
	}
	record := d.inheritance
	d.inheritance = func() *settings.Inheritance { return d.Kind.MovedInheritance(moves, record()) }
	d.State, d.hotplugInputs = d.Kind.MovedState(moves, d.State), d.Kind.MovedValues(moves, d.hotplugInputs)
	d.Bookkeeping, d.Decided.SlotMoves, d.forcesUpdate = settings.BookkeepingIn(d.State), moves, true
	handover.PlanOf(ctx).HasOtherKeys = true // The new entry may keep a value of the former one, such as its image.
}

// revertsMove reports whether the configuration is the one from before a disk moved to its slot. Deleting the entry
// alone moves only a disk that needs none to stay: any other is removed.
func (d *Draft) revertsMove(slot, former string) bool {
	if d.HasUnknown("disks") || d.Config.Disks()[slot] != nil {
		return false
	}
	if entry := d.Config.Disks()[former]; entry != nil {
		return settings.TextOf(namedVolume(entry)) == settings.TextOf(namedVolume(d.State.Disks()[slot])) || settings.IsUnknown(namedVolume(entry))
	}
	record := d.inheritance()
	isInheritedBootDisk := record != nil && record.Values[slot] != "" && d.bootDisk() == slot
	return !d.Kind.ConfiguresSlot(d.Config, former) && (isInheritedBootDisk || slices.Contains(d.Borrowed, slot))
}

// warnOfLostOptions names the options that a disk loses on its new bus, and whose removal the plan does not show.
func (d *Draft) warnOfLostOptions(from, to, disk string) {
	var names []string
	_, lost := d.Kind.OnBusOf(to, disk)
	for _, row := range lost {
		if settings.IsNull(settings.Field(d.State.Disks()[from], row.Name)) {
			names = append(names, row.Name)
		}
	}
	if len(names) > 0 {
		d.Diags.AddAttributeWarning(settings.At("disks").AtMapKey(to), "A disk loses options that its new bus lacks",
			fmt.Sprintf("Proxmox VE does not support %s in %s, so %s of %s moves without that. A revert does not restore it.", strings.Join(names, ", "), to, from, d.Kind.Describe(d.State)))
	}
}

// AsMoved returns the guest's configuration in PVE, which may be nil, with its disks in the slots that the plan moves them to.
func (c *Change) AsMoved(config *guestconfig.Config) *guestconfig.Config {
	return c.Kind.MovedConfig(c.Decided.SlotMoves, config)
}

// EarlierMoves returns the present slots of the disks that have moved, by each of their former slots. For a replacement,
// those are the old guest's.
func (d *Draft) EarlierMoves() guests.SlotMoves {
	if record := d.inheritance(); record != nil {
		return record.Moved
	}
	return nil
}

// MoveRemedy returns the sentence that names the line with which a disk moves.
func MoveRemedy(from, to string) string {
	return fmt.Sprintf("To move the disk with its data, add %s = %q to %s.", guests.MovedFromName, from, to)
}

// SeemsRenamed reports whether a new entry has the size and the image of the one that is removed from another slot, or
// for a mount point its path.
func (c *Change) SeemsRenamed(removed, added string) bool {
	prior, entry := c.Kind.DeviceIn(c.State, removed), c.Kind.DeviceIn(c.Config, added)
	keeps := func(name string) bool {
		return settings.IsSame(settings.Field(entry, name), settings.Field(prior, name))
	}
	if guestconfig.IsMount(added) {
		return keeps("path")
	}
	size := settings.Field(entry, "size_gib")
	keepsSize := keeps("size_gib") || (settings.IsKnown(size) && guestconfig.SizeIn(c.Device(removed)).Satisfies(settings.BytesOf(size)))
	return keepsSize && keeps("import_from")
}

// rejectRenamedTemplateDisk fails a plan that would build a template again only because the key of a disk is renamed,
// and reports whether it has.
func (d *Draft) rejectRenamedTemplateDisk() bool {
	if !d.Kind.OnlyTemplates || len(d.Replaces) != 1 || !d.Replaces.Contains(settings.At("disks")) {
		return false
	}
	for _, from := range d.Removed("disks") {
		for to := range d.Elements("disks") {
			if d.State.Disks()[to] == nil && d.SeemsRenamed(from, to) {
				d.Diags.AddAttributeError(settings.At("disks").AtMapKey(to), fmt.Sprintf("Cannot rename %s of %s without replacing it", from, d.Kind.Describe(d.State)),
					"Changing the slot does not move a volume. "+MoveRemedy(from, to)+` To destroy the template and build it again, set replace = "auto".`+pastRefusal)
				return true
			}
		}
	}
	return false
}
