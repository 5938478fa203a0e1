package guestplan

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// outgoing returns the IDs of the outgoing volumes in the prior state, by slot.
func (d *Draft) outgoing() map[string]string {
	volumes := map[string]string{}
	for key, device := range d.State.Devices() {
		if slot, isOutgoing := strings.CutSuffix(key, guests.UntilReboot); isOutgoing {
			volumes[slot] = codec.VolumeIn(settings.TextOf(device))
		}
	}
	return volumes
}

// PlanOutgoingDeletions adds the outgoing volumes to those that the update deletes.
func (d *Draft) PlanOutgoingDeletions(when string) {
	d.PlanUnusedDeletion(when, slices.Sorted(maps.Values(d.outgoing()))...)
}

// finishedDeletions returns the pending deletions that PVE may carry out because the update stops or starts a VM.
func (d *Draft) finishedDeletions() (deletions proxmox.Deletions) {
	if d.Kind.Kind != guestconfig.KindVM || len(d.pending.Deleted) == 0 || !d.Changes() {
		return nil
	}
	for _, slot := range d.pending.Deleted {
		staysEmpty := !settings.IsKnown(d.Kind.DeviceIn(d.Config, slot)) // A new device cancels a deletion that is still pending.
		finishes := func(c course) bool { return c.stops || c.swaps > 0 || c.rebootsLast && staysEmpty }
		if volid := d.outgoing()[slot]; volid != "" && !d.Decided.Deletes.Has(volid) && slices.ContainsFunc(d.courses(), finishes) {
			deletion := proxmox.DeletionOf(slot, d.Device(slot+guests.UntilReboot))
			deletion.When = "whose deletion is pending until the VM stops or starts"
			deletions = append(deletions, deletion)
		}
	}
	return deletions
}

// warnRefilledSlots warns of a new device in a slot whose removal is pending. PVE then forgets the removal,
// also if that was to delete the volume, unless the guest is stopped first.
func (d *Draft) warnRefilledSlots() {
	const kept = "%s keeps %s (%s) as an unused disk, whatever its on_removal was. To finish the removal instead, "
	detail := kept + "reboot the guest before you apply."
	const revert = "To get that volume back instead of a new one, revert the pending change in Proxmox VE."
	switch {
	case d.Kind.Kind == guestconfig.KindContainer: // Its pending removals never delete.
		detail = "%s keeps %s (%s) as an unused volume, whatever its on_removal was. " + revert
	case d.State.Status() == guests.PowerStopped && !d.RunsReinstall && len(d.Decided.Deletes) == 0: // A deletion that failed stays pending.
		detail = kept + "start the guest once before you apply."
	case d.State.Status() == guests.PowerStopped: // Another write comes first.
		detail = `Updating %s may finish the removal, which deletes %s (%s) if its on_removal was "destroy". ` + revert
	case !d.KeepsRunning() || d.RunsReinstall:
		detail = `Stopping %s finishes the removal, which deletes %s (%s) if its on_removal was "destroy". ` + revert
	}
	outgoing := d.outgoing()
	for _, slot := range slices.Sorted(maps.Keys(outgoing)) {
		isRefilled := d.Device(slot) == "" && !settings.IsNull(d.Kind.DeviceIn(d.Plan, slot))
		if isRefilled && !d.Decided.Deletes.Has(outgoing[slot]) {
			d.Diags.AddWarning("A new device takes a slot whose removal is still pending: "+slot+" of "+d.Kind.Describe(d.State), fmt.Sprintf(detail, d.Kind.Describe(d.State), slot, outgoing[slot]))
		}
	}
}

// rejectMissingIncoming rejects an update that may put a volume which does not exist in place of a VM's
// disk, and reports whether it did. Any other update gets a warning. A move in PVE leaves such a pending
// value if the disk has pending options.
func (c *Checker) rejectMissingIncoming(ctx context.Context) (rejected bool) {
	d := c.draft
	if d.Kind.Kind != guestconfig.KindVM || !d.updatesInPlace() || !slices.ContainsFunc(d.State.RebootRequired(), guestconfig.VolumeSlots.Has) {
		return false
	}
	config, err := c.Client.View.GuestConfig(ctx, d.Kind.Kind, d.State.Node(), d.State.VMID())
	if err != nil {
		return false // The apply reports a guest that cannot be read.
	}
	for _, slot := range config.PendingKeys() {
		if !guests.IsIncoming(config, slot) || config.Get(slot) == "" || !d.Kind.IsOwnVolume(config.VMID, slot, config.Wanted(slot)) {
			continue
		}
		volid := codec.VolumeIn(config.Wanted(slot))
		if listed, _ := c.Client.View.Disk(ctx, config.Node, volid); !listed.Missing {
			continue
		}
		cause := "the pending value of " + slot + " names a volume that does not exist"
		detail := fmt.Sprintf("At its next start, VM %d would get %s in place of %s, and fail. That happens when a disk is moved while it has pending options. "+
			"Do not reboot the VM. Revert the pending change under Hardware, or with `qm set %[1]d --revert %[4]s`, remove the unused disk %[2]s, and apply again.",
			config.VMID, volid, codec.VolumeIn(config.Get(slot)), slot)
		if d.KeepsRunning() && !d.Decided.Restarts && !d.RunsReinstall && !slices.Contains(d.touchedSlots(), slot) {
			d.Diags.AddWarning("A VM cannot start again: a pending disk does not exist", detail)
			continue
		}
		d.Diags.AddError("Cannot update "+d.Kind.Describe(d.State)+": "+cause, detail)
		rejected = true
	}
	return rejected
}

// rejectChangeOfIncoming rejects the conversion of an incoming volume, and its growth unless the update may
// restart the guest. Each kind of guest checks its moves to another storage.
func (c *Checker) rejectChangeOfIncoming(ctx context.Context) {
	d := c.draft
	if !d.KeepsRunning() || !d.updatesInPlace() || d.Decided.ReplacesVolumes || d.Decided.StopsToMove {
		return
	}
	for _, slot := range d.touchedSlots() {
		planned, volume := settings.Fields(d.Kind.DeviceIn(d.Plan, slot)), codec.Disk{Volume: codec.VolumeIn(d.Device(slot))}
		size, format := guestconfig.SizeIn(d.Device(slot)), settings.TextOf(planned["format"])
		if image := settings.TextOf(planned["import_from"]); image != "" && d.Device(slot) == "" {
			found, _, _ := c.Client.View.Importable(ctx, cmp.Or(c.Node, d.State.Node()), image) // The apply reports what is not known here.
			size = codec.Size(found.Size)
		}
		which := fmt.Sprintf("%s of %s: its volume is pending until a reboot", slot, d.Kind.Describe(d.State))
		switch converts := format != "" && volume.Storage() != "" && format != volume.VolumeFormat(); {
		case converts && c.willBeIncoming(ctx, slot):
			d.Diags.AddError("Cannot convert "+which, `Reboot the guest first, or set power = "stopped" for this apply.`)
		case size == 0 && codec.VolumeOwner(volume.Volume) != 0 && settings.IsKnown(planned["size_gib"]) && d.outgoing()[slot] != "":
			d.Diags.AddError("Cannot resize "+which, "Its size is not known until then. Reboot the guest first, or omit size_gib.")
		case !d.Decided.Restarts && guests.MustGrow(size, planned["size_gib"]) && c.willBeIncoming(ctx, slot):
			d.Diags.AddError("Cannot resize "+which,
				fmt.Sprintf("Proxmox VE cannot grow a volume that is not hotplugged, so it would stay at %v GiB. %s.", settings.InGiB(size), guests.IncomingRemedy))
		}
	}
}

// willBeIncoming reports whether the volume in a slot is incoming, or is a new disk that PVE does not hotplug.
func (c *Checker) willBeIncoming(ctx context.Context, slot string) bool {
	d := c.draft
	isNew := d.Device(slot) == ""
	if !isNew && !slices.Contains(d.State.RebootRequired(), slot) {
		return false
	}
	config, err := c.Client.View.GuestConfig(ctx, d.Kind.Kind, d.State.Node(), d.State.VMID())
	if err != nil {
		return false // The apply reports a guest that cannot be read.
	}
	if !isNew {
		return codec.VolumeIn(config.Get(slot)) != codec.VolumeIn(d.Device(slot))
	}
	hotplug := settings.ItemsOf(settings.Fields(d.Kind.AllSettings(config.Current))["hotplug"])
	return strings.HasPrefix(slot, "ide") || strings.HasPrefix(slot, "sata") || settings.WaitsWithout(hotplug)(settings.HotplugDisk)
}

// rejectSnapshottedOutgoing rejects a reboot for a pending deletion that a snapshot blocks. PVE would
// start the VM with the deletion still pending, so every apply would reboot it again.
func (c *Checker) rejectSnapshottedOutgoing(ctx context.Context) {
	d := c.draft
	outgoing := d.outgoing()
	if !d.Decided.Restarts || len(outgoing) == 0 {
		return
	}
	config, err := c.Client.View.GuestConfig(ctx, d.Kind.Kind, d.State.Node(), d.State.VMID())
	if err != nil || len(config.PendingDestroy) == 0 {
		return // The apply reports a guest that cannot be read.
	}
	snapshots, err := c.Client.Guests(d.Kind.Kind).SnapshotsByVolume(ctx, d.State.Node(), d.State.VMID())
	explain.AddError(d.Diags, "list the snapshots of "+d.Kind.Describe(d.State), err)
	for _, slot := range config.PendingDestroy {
		if names := snapshots[outgoing[slot]]; len(names) > 0 {
			d.Diags.AddError(fmt.Sprintf("Cannot finish the pending deletion of %s of %s: a snapshot refers to the volume", slot, d.Kind.Describe(d.State)),
				fmt.Sprintf("A reboot would leave it pending. Delete these snapshots first, in an apply of their own: %s. Or revert the pending change in Proxmox VE.", strings.Join(names, ", ")))
		}
	}
}
