package guestcheck

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/consequences"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// RefilledSlots warns if the plan puts a new device into a slot whose old volume is pending removal. PVE then cancels
// the removal, even one that was to delete the volume, unless the guest is stopped first.
func RefilledSlots(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if !c.UpdatesInPlace() {
		return
	}
	const kept = "%s keeps %s (%s) as an unused disk, whatever its on_removal was. To finish the removal instead, "
	detail := kept + "reboot the guest before you apply."
	const revert = "To get that volume back instead of a new one, revert the pending change in Proxmox VE."
	mayDelete := false
	switch {
	case c.Kind.Kind == guestconfig.KindContainer: // A container's pending removal never deletes the volume.
		detail = "%s keeps %s (%s) as an unused volume, whatever its on_removal was. " +
			"To get that volume back instead of a new one, first apply the entry with its former path, storage and size, without a reinstall or a migration. " +
			"That works until the container stops or reboots."
	// A stopped guest still has a pending deletion if that deletion has failed.
	case c.State.Status() == guests.PowerStopped && !c.Decided.Rebuild.Runs() && len(c.Decided.Deletes) == 0:
		detail = kept + "start the guest once before you apply."
	case c.State.Status() == guests.PowerStopped: // The apply first sends another write, at which PVE applies pending changes.
		mayDelete, detail = true, `Updating %s may finish the removal, which deletes %s (%s) if its on_removal was "destroy". `+revert
	case !c.KeepsRunning() || c.Decided.Rebuild.Runs():
		mayDelete, detail = true, `Stopping %s finishes the removal, which deletes %s (%s) if its on_removal was "destroy". `+revert
	}
	outgoing := c.Outgoing()
	for _, slot := range slices.Sorted(maps.Keys(outgoing)) {
		isRefilled := c.Device(slot) == "" && !settings.IsNull(c.Kind.DeviceIn(c.Plan, slot))
		switch who := c.Kind.Describe(c.State); {
		case !isRefilled, c.Decided.Deletes.Has(outgoing[slot]), c.Decided.TakenBack[slot] != "":
		case mayDelete:
			consequences.Statement{Of: consequences.Deletion, Holds: predict.Maybe, Detail: fmt.Sprintf(detail, who, slot, outgoing[slot])}.Warn(&f.Diagnostics, c.Kind.Kind, who)
		default:
			f.AddWarning("A new device takes a slot whose removal is still pending: "+slot+" of "+who, fmt.Sprintf(detail, who, slot, outgoing[slot]))
		}
	}
}

// rejectMissingIncoming checks for a pending change that would replace a VM's disk with a volume that does not exist.
// It rejects an update that may apply the change, and reports whether it did. Any other update gets a warning. PVE
// leaves such a pending change behind when a disk with pending options is moved.
func rejectMissingIncoming(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) (rejected bool) {
	if c.Kind.Kind != guestconfig.KindVM || !c.UpdatesInPlace() || !slices.ContainsFunc(c.State.RebootRequired(), guestconfig.VolumeSlots.Has) {
		return false
	}
	config, err := c.Client.View.GuestConfig(ctx, c.Kind.Kind, c.State.Node(), c.State.VMID())
	if f.CouldNotCheck("the pending disks", err) {
		return false
	}
	for _, slot := range config.PendingKeys() {
		if !guests.IsIncoming(config, slot) || config.Get(slot) == "" || !c.Kind.IsOwnVolume(config.VMID, slot, config.Wanted(slot)) {
			continue
		}
		volid := codec.VolumeIn(config.Wanted(slot))
		if listed, err := c.Client.View.Disk(ctx, config.Node, volid); f.CouldNotCheck("whether the pending disk exists", err) || !listed.Missing {
			continue
		}
		cause := "the pending value of " + slot + " names a volume that does not exist"
		detail := fmt.Sprintf("At its next start, VM %d would get %s in place of %s, and fail. That happens when a disk is moved while it has pending options. "+
			"Do not reboot the VM. Revert the pending change under Hardware, or with `qm set %[1]d --revert %[4]s`, remove the unused disk %[2]s, and apply again.",
			config.VMID, volid, codec.VolumeIn(config.Get(slot)), slot)
		staysUp := c.KeepsRunning() && !c.Decided.Restarts && !c.Decided.Rebuild.Runs()
		if staysUp && !slices.Contains(c.TouchedSlots(), slot) {
			f.AddWarning("A VM cannot start again: a pending disk does not exist", detail)
			continue
		}
		f.AddError("Cannot update "+c.Kind.Describe(c.State)+": "+cause, detail)
		rejected = true
	}
	return rejected
}

// rejectChangeOfIncoming checks volumes that are attached only at the guest's next start. It rejects converting such a
// volume to another format, and growing it unless the update may restart the guest. The checks of VMs and containers
// cover moves to another storage.
func rejectChangeOfIncoming(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	stopsForVolumes := c.Decided.Rebuild.Exchanges() || c.Decided.StopsToMove
	if !c.KeepsRunning() || !c.UpdatesInPlace() || stopsForVolumes {
		return
	}
	for _, slot := range c.TouchedSlots() {
		device := c.DeviceOrTakenBack(slot)
		planned, volume := settings.Fields(c.Kind.DeviceIn(c.Plan, slot)), codec.Disk{Volume: codec.VolumeIn(device)}
		size, format := guestconfig.SizeIn(device), settings.TextOf(planned["format"])
		if image := settings.TextOf(planned["import_from"]); image != "" && device == "" {
			// If the image cannot be read, the apply reports that.
			found, _, _ := c.Client.View.Importable(ctx, cmp.Or(c.Node, c.State.Node()), image)
			size = codec.Size(found.Size)
		}
		which := fmt.Sprintf("%s of %s: its volume is pending until a reboot", slot, c.Kind.Describe(c.State))
		hasUnknownSize := size == 0 && codec.VolumeOwner(volume.Volume) != 0
		switch converts := format != "" && volume.Storage() != "" && format != volume.VolumeFormat(); {
		case converts && c.Before().IsIncoming(slot):
			f.AddError("Cannot convert "+which, `Reboot the guest first, or set power = "stopped" for this apply.`)
		case hasUnknownSize && settings.IsKnown(planned["size_gib"]) && c.Outgoing()[slot] != "":
			f.AddError("Cannot resize "+which, "Its size is not known until then. Reboot the guest first, or omit size_gib.")
		case !c.Decided.Restarts && guests.MustGrow(size, planned["size_gib"]) && c.After().IsIncoming(slot):
			f.AddError("Cannot resize "+which,
				fmt.Sprintf("Proxmox VE cannot grow a volume that is not hotplugged, so it would stay at %v GiB. %s.", settings.InGiB(size), guests.IncomingRemedy))
		}
	}
}

// SnapshottedOutgoing rejects an update that reboots a VM to finish the pending deletion of a disk, if a snapshot
// refers to that disk. PVE would start the VM with the deletion still pending, so every apply would reboot it again.
func SnapshottedOutgoing(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	outgoing := c.Outgoing()
	if !c.Decided.Restarts || len(outgoing) == 0 {
		return
	}
	config, err := c.Client.View.GuestConfig(ctx, c.Kind.Kind, c.State.Node(), c.State.VMID())
	if f.CouldNotCheck("the pending deletions", err) || len(config.PendingDestroy) == 0 {
		return
	}
	snapshots, err := c.Client.Guests(c.Kind.Kind).SnapshotsByVolume(ctx, c.State.Node(), c.State.VMID())
	explain.AddError(&f.Diagnostics, "list the snapshots of "+c.Kind.Describe(c.State), err)
	for _, slot := range config.PendingDestroy {
		if names := snapshots[outgoing[slot]]; len(names) > 0 {
			f.AddError(fmt.Sprintf("Cannot finish the pending deletion of %s of %s: a snapshot refers to the volume", slot, c.Kind.Describe(c.State)),
				fmt.Sprintf("A reboot would leave it pending. Delete these snapshots first, in an apply of their own: %s. Or revert the pending change in Proxmox VE.", strings.Join(names, ", ")))
		}
	}
}

// IncomingVolumes checks the changes of volumes that enter their slots only at the next start.
func IncomingVolumes(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if !rejectMissingIncoming(ctx, c, f) {
		rejectChangeOfIncoming(ctx, c, f)
	}
}
