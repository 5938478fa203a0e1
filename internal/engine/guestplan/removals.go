package guestplan

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/losses"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// removal is a device of the guest that was applied, and is no longer configured.
type removal struct {
	slot string
	// destroys is set if the state has on_removal = "destroy" for it.
	destroys bool
	// undecided is set if it is unknown whether the device is still configured.
	undecided bool
}

// removals returns the devices that the plan removes, or may remove.
func (d *Draft) removals() (all []removal) {
	add := func(slot string, configured, prior attr.Value) {
		exists := d.Device(slot) != "" || d.Kind.OnlyTemplates // A template's state has no devices attribute.
		if exists && !settings.IsNull(prior) && !settings.IsKnown(configured) {
			hasName := !codec.RequestsVolume(d.Device(slot)) // A plan cannot name the volume that a pending mount point will get.
			all = append(all, removal{slot: slot, destroys: guestschema.DestroysOnRemoval(prior) && hasName, undecided: settings.IsUnknown(configured)})
		}
	}
	for _, g := range d.Kind.Table.Groups {
		at, configured, prior := settings.At(g.Name), d.Config.Values[g.Name], d.State.Values[g.Name]
		if g.Device != "" && !g.NeverRemoved && d.Applied.Has(at) {
			add(g.Device, configured, prior)
		}
		if g.Slots == nil {
			continue
		}
		for _, slot := range d.Applied.Slots(at) {
			entry := settings.Entries(configured)[slot]
			if configured != nil && configured.IsUnknown() {
				entry = configured
			}
			add(slot, entry, settings.Entries(prior)[slot])
		}
	}
	return all
}

// recreates reports whether the update destroys the guest, and creates it again under its VMID.
func (d *Draft) recreates() bool { return d.RunsReinstall && d.Kind.Kind == guestconfig.KindContainer }

// updatesInPlace reports whether the plan keeps an existing guest.
func (d *Draft) updatesInPlace() bool { return !d.Creates() && !d.isGone() && len(d.Replaces) == 0 }

// unmountsLater reports whether the guest is a container that keeps running during the update. PVE
// removes a mount point only at its next start.
func (d *Draft) unmountsLater() bool {
	return d.Kind.Kind == guestconfig.KindContainer && d.KeepsRunning() && !d.Decided.StopsToMove
}

// PlanDeletion adds the volume in a slot to those that the update deletes, if it is the guest's own.
// when is the condition for that, or "".
func (d *Draft) PlanDeletion(slot, when string) {
	if volid := d.ownVolume(slot); volid != "" && !d.Decided.Deletes.Has(volid) {
		deletion := proxmox.DeletionOf(slot, d.Device(slot))
		deletion.When = when
		d.Decided.Deletes = append(d.Decided.Deletes, deletion)
	}
}

// PlanUnusedDeletion adds volumes that the guest does not have attached to those that the update deletes.
func (d *Draft) PlanUnusedDeletion(when string, volids ...string) {
	for _, volid := range volids {
		if !d.Decided.Deletes.Has(volid) {
			d.Decided.Deletes = append(d.Decided.Deletes, proxmox.Deletion{Volume: volid, When: when})
		}
	}
	for slot, device := range guests.DevicesIn(d.State) {
		if guests.IsDetached(slot) && slices.Contains(volids, codec.VolumeIn(device)) {
			d.Decided.Touches = append(d.Decided.Touches, slot) // A migration may give its name to another one.
		}
	}
}

// planRemovals decides what happens to the volumes of removed devices, and warns of those that stay.
func (d *Draft) planRemovals() {
	if d.recreates() || d.ResumesReinstall {
		return
	}
	var detached []string
	remedy := `To delete a disk or mount point when it is removed, apply on_removal = "destroy" for it first.`
	for _, r := range d.removals() {
		volid := d.ownVolume(r.slot)
		switch {
		case volid == "", d.isAlsoElsewhere(r.slot):
		case r.undecided && r.destroys:
			d.PlanDeletion(r.slot, "if the configuration, which is unknown until apply, no longer has it")
		case r.undecided:
		case d.unmountsLater() && d.outgoing()[r.slot] != "" && !codec.RequestsVolume(d.Device(r.slot)):
			d.Diags.AddError(fmt.Sprintf("Cannot remove %s of %s: it has a pending volume change", r.slot, d.Kind.Describe(d.State)),
				"Proxmox VE would drop its only reference to "+volid+". Reboot the container first.")
		case r.destroys && d.unmountsLater():
			detached = append(detached, r.slot+" ("+volid+")")
			remedy = `A running container cannot give up a mount point, so on_removal = "destroy" deletes it only with power = "stopped" in the same apply.`
		case r.destroys:
			d.PlanDeletion(r.slot, "")
			d.Decided.DeletedSlots = append(d.Decided.DeletedSlots, r.slot)
		default:
			detached = append(detached, r.slot+" ("+volid+")")
		}
	}
	if len(detached) > 0 && !guests.DestroysUnknownDisks(d.Plan) {
		d.Diags.AddWarning("A removed disk keeps its data, and blocks the guest's destroy",
			fmt.Sprintf("%s keeps %s as an unused disk, such as unused0. It cannot be destroyed or replaced until you delete or reassign that disk in Proxmox VE, or set "+
				`on_destroy = { unknown_disks = "destroy" }. %s`, d.Kind.Describe(d.State), strings.Join(detached, ", "), remedy))
	}
}

// isAlsoElsewhere reports whether another slot has the same volume, as a restore may leave it. Such a
// volume is only detached.
func (d *Draft) isAlsoElsewhere(slot string) bool {
	for other, device := range guests.DevicesIn(d.State) {
		if other != slot && guestconfig.IsDrive(other) && !guests.IsDetached(other) && codec.VolumeIn(device) == d.ownVolume(slot) {
			return true
		}
	}
	return false
}

// warnDeletions shows the list of the volumes that the update deletes.
func (d *Draft) warnDeletions(ctx context.Context) {
	deletions := slices.Concat(d.Decided.Deletes, d.finishedDeletions())
	if len(deletions) == 0 {
		return
	}
	var lines []string
	for _, deletion := range deletions {
		line := guestconfig.DescribeVolume(deletion.Volume, d.sizeOf(ctx, deletion))
		if deletion.Slot != "" {
			line = deletion.Slot + ": " + line
		}
		lines = append(lines, strings.TrimSuffix(line+", "+deletion.When, ", "))
	}
	d.Diags.AddWarning("The update deletes volumes with their data: "+d.Kind.Describe(d.State), losses.Bullets(lines))
}

// sizeOf returns a volume's size, or 0 if it cannot be read. Only its storage has that of an unused one.
func (d *Draft) sizeOf(ctx context.Context, deletion proxmox.Deletion) codec.Size {
	if deletion.Slot != "" || d.Client == nil {
		return deletion.Size
	}
	storage := codec.Disk{Volume: deletion.Volume}.Storage()
	listed, _ := d.Client.Storage.VolumesOf(ctx, d.State.Node(), storage, d.Kind.Kind, d.State.VMID())
	if i := slices.IndexFunc(listed, func(v proxmox.Volume) bool { return v.VolID == deletion.Volume }); i >= 0 {
		return codec.Size(listed[i].Size)
	}
	return 0
}

// rejectSnapshottedRemovals rejects deleting a volume that a snapshot refers to. PVE fails for a VM,
// and silently keeps the volume of a container.
func (c *Checker) rejectSnapshottedRemovals(ctx context.Context) {
	d := c.draft
	if len(d.Decided.DeletedSlots) == 0 {
		return
	}
	snapshots, err := c.Client.Guests(d.Kind.Kind).SnapshotsByVolume(ctx, d.State.Node(), d.State.VMID())
	explain.AddError(d.Diags, "list the snapshots of "+d.Kind.Describe(d.State), err)
	for _, slot := range d.Decided.DeletedSlots {
		if names := snapshots[d.ownVolume(slot)]; len(names) > 0 {
			d.Diags.AddError(fmt.Sprintf("Cannot delete %s of %s: a snapshot refers to the volume", slot, d.Kind.Describe(d.State)),
				fmt.Sprintf(`Delete these snapshots first, in an apply of their own: %s. To keep the volume instead, apply on_removal = "detach" for it first.`, strings.Join(names, ", ")))
		}
	}
}

// touchedSlots returns the slots whose devices the update adds, changes or removes. One that finishes a
// guest writes them all, and a reinstall all its volumes.
func (d *Draft) touchedSlots() []string {
	slots := slices.Concat(d.Decided.Touches, d.Decided.DeletedSlots)
	for _, deletion := range d.Decided.Deletes {
		if deletion.Slot != "" {
			slots = append(slots, deletion.Slot)
		}
	}
	for _, g := range d.Kind.Table.Groups {
		planned, prior := d.Plan.Values[g.Name], d.State.Values[g.Name]
		switch {
		case !g.InDevices:
		case g.Slots != nil:
			slots = append(slots, d.Decided.Removed.Slots(settings.At(g.Name))...)
			writesAll := d.Unfinished() || d.Decided.ReplacesVolumes && g.Volume != nil
			after, before := settings.Entries(planned), settings.Entries(prior)
			maps.DeleteFunc(after, func(slot string, device attr.Value) bool { return !writesAll && device.Equal(before[slot]) })
			slots = slices.AppendSeq(slots, maps.Keys(after))
		case g.Device != "" && (d.Differs(g.Name) || d.Decided.Removed.Has(settings.At(g.Name))):
			slots = append(slots, g.Device)
		}
	}
	slices.Sort(slots)
	return slices.Compact(slots)
}
