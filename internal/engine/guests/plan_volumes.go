package guests

import (
	"context"
	"slices"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

// ownVolume returns the volume in a slot if it is destroyed with the guest, or "".
func (d *Draft) ownVolume(slot string) string {
	if !d.Kind.isOwnVolume(d.State.VMID(), slot, d.Device(slot)) {
		return ""
	}
	return codec.VolumeIn(d.Device(slot))
}

// isOwnVolume reports whether a device has a volume that PVE deletes with the guest.
func (k *Kind) isOwnVolume(vmid int, slot, device string) bool {
	volid := codec.VolumeIn(device)
	isVolume := slot == rootSlot || k.isVolume(slot, device)
	return isVolume && (codec.MayBelongTo(volid, vmid) || codec.RequestsVolume(volid)) // A pending mount point may have no volume yet.
}

// rootSlot is the slot of a container's root volume.
const rootSlot = "rootfs"

// planVolumes decides which volumes an update deletes or detaches, and shows them. It follows the
// steps of the guest's kind, which add those of a reinstall.
func (d *Draft) planVolumes(ctx context.Context) {
	if !d.updatesInPlace() {
		return
	}
	d.planBlockedDrives()
	if d.Kind.OnlyTemplates { // Removing one of its volumes forces replacement.
		return
	}
	d.planRemovals()
	d.warnRefilledSlots()
	d.warnDeletions(ctx)
}

// recordListedVolumes plans an update if the configuration newly lists a data disk of an adopted
// guest, although the state already has its settings. A destroy has no configuration, and learns
// from that update that the disk is known.
func (d *Draft) recordListedVolumes() {
	for _, g := range d.Kind.Table.Groups {
		if g.Volume == nil {
			continue
		}
		for slot := range settings.Entries(d.Config.Values[g.Name]) {
			isNew := !slices.Contains(d.Known, slot) && !d.Applied.Has(settings.At(g.Name).AtMapKey(slot))
			if isNew && d.ownVolume(slot) != "" {
				d.forgets = true
			}
		}
	}
}

// forgetVanishedVolumes plans an update if a volume has left both the guest and the configuration. The
// state then stops claiming its slot, which someone else may fill or has filled.
func (d *Draft) forgetVanishedVolumes() {
	if !d.State.Provisioned() || d.State.Devices() == nil {
		return
	}
	for _, g := range d.Kind.Table.Groups {
		configured := d.Config.Values[g.Name]
		if g.Volume == nil || g.Slots == nil || configured.IsUnknown() {
			continue
		}
		for _, slot := range d.Applied.Slots(settings.At(g.Name)) {
			switch {
			case settings.Entries(configured)[slot] != nil:
			case d.Device(slot) == "":
				d.forgets, d.Decided.Touches = true, append(d.Decided.Touches, slot)
			case settings.Entries(d.State.Values[g.Name])[slot] == nil: // A refresh has seen the slot empty.
				d.forgets = true
			}
		}
	}
}
