package guests

import (
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// ownVolume returns the volume in a slot if it is destroyed with the guest, or "".
func (d *Draft) ownVolume(slot string) string {
	volid := codec.VolumeIn(d.Device(slot))
	if !d.Kind.isVolume(slot, d.Device(slot)) || codec.IsForeign(volid, d.State.Integer("vmid")) {
		return ""
	}
	return volid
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
			d.forgets = d.forgets || isNew && d.ownVolume(slot) != ""
		}
	}
}

// warnDetached warns that the volumes that the plan detaches will block the guest's destroy.
func (d *Draft) warnDetached() {
	recreates := d.Rebuilds && d.Kind.Kind == guestconfig.KindContainer
	if d.Creates() || len(d.Replaces) > 0 || recreates || destroysUnknownDisks(d.Plan) {
		return
	}
	var detached []string
	for _, g := range d.Kind.Table.Groups {
		for _, slot := range d.detachedSlots(g) {
			if volid := d.ownVolume(slot); volid != "" {
				detached = append(detached, slot+" ("+volid+")")
			}
		}
	}
	if len(detached) > 0 {
		d.Diags.AddWarning("A removed disk keeps its data, and blocks the guest's destroy",
			fmt.Sprintf("%s keeps %s as an unused disk, such as unused0. It cannot be destroyed or replaced until you delete or reassign that disk in Proxmox VE, or set "+
				`on_destroy = { unknown_disks = "destroy" }. To delete a disk or mount point when it is removed, apply on_removal = "destroy" for it first.`,
				d.Kind.Describe(d.State), strings.Join(detached, ", ")))
	}
}

// detachedSlots returns the slots of a group whose volumes the plan removes without deleting them.
func (d *Draft) detachedSlots(g *settings.Group) []string {
	held := d.State.Values[g.Name]
	switch {
	case g.Volume == nil:
		return nil
	case g.Slots != nil:
		return slices.DeleteFunc(Removed(g.Name, d.Applied, d.Config), func(slot string) bool { return DestroysOnRemoval(settings.Entries(held)[slot]) })
	case d.Applied.Has(settings.At(g.Name)) && settings.IsNull(d.Config.Values[g.Name]) && settings.IsNull(d.Plan.Values[g.Name]):
		return []string{g.Device}
	}
	return nil
}
