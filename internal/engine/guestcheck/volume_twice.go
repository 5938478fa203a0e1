package guestcheck

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// VolumesInTwoSlots checks the changes of a volume that the guest has attached in several slots, which Proxmox VE
// permits. It rejects moving such a volume: for a VM the move fails, and for a container it deletes the volume that the
// other mount point still uses.
func VolumesInTwoSlots(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if !c.UpdatesInPlace() || c.Recreates() {
		return
	}
	for _, slot := range slices.DeleteFunc(slices.Sorted(maps.Keys(drivesOf(c))), c.ReplacesDisk) {
		volid, others := c.Before().Current.Get(slot).Volume(), slotsSharingVolume(c, slot)
		switch staying := withoutRemoved(c, others); {
		case len(others) == 0:
			warnOfSecondSlot(c, f, slot)
		case movesVolume(c, slot):
			f.AddError(fmt.Sprintf("Cannot move %s of %s: its volume is also in %s", slot, c.Kind.Describe(c.State), strings.Join(others, ", ")),
				fmt.Sprintf("Remove %s first, in an apply of its own or in Proxmox VE. That only detaches %s from there, and its data stays in %s.",
					strings.Join(others, ", "), volid, slot))
		case len(staying) > 0 && growsVolume(c, slot):
			f.AddWarning("A volume grows that is also in another slot",
				fmt.Sprintf("Growing %s of %s also grows %s, because both have the volume %s. Proxmox VE keeps showing the old size there. "+
					"Raise size_gib there too, or remove one of the slots, which keeps the data.", slot, c.Kind.Describe(c.State), strings.Join(staying, ", "), volid))
		}
	}
}

// slotsSharingVolume returns the other slots that have a slot's volume before the update. A slot whose disk a reinstall
// replaces does not count.
func slotsSharingVolume(c *guestplan.Change, slot string) []string {
	return slices.DeleteFunc(otherSlotsOf(c.Before(), c.Before().Current, slot), c.ReplacesDisk)
}

// withoutRemoved returns the slots that may still have a device after the update.
func withoutRemoved(c *guestplan.Change, slots []string) []string {
	return slices.DeleteFunc(slices.Clone(slots), func(slot string) bool { return c.After().Wanted.Get(slot).Exists() == predict.No })
}

// growsVolume reports whether the volume in a slot is smaller than configured.
func growsVolume(c *guestplan.Change, slot string) bool {
	return guests.MustGrow(guestconfig.SizeIn(c.Before().Current.Get(slot).Text), settings.Field(c.Kind.DeviceIn(c.Config, slot), "size_gib"))
}

// warnOfSecondSlot warns if the update attaches a slot's volume in a second slot. It warns only for the first of these
// slots, and not for a subvolume, which can safely be mounted twice.
func warnOfSecondSlot(c *guestplan.Change, f *guestplan.Findings, slot string) {
	after := c.After()
	volid, others := after.Volume(slot), otherSlotsOf(after.Guest, after.Wanted, slot)
	isNew := len(otherSlotsOf(c.Before(), c.Before().Wanted, slot)) == 0
	isFirstOfSeveral := len(others) > 0 && slot < others[0]
	if isNew && isFirstOfSeveral && !strings.Contains(volid, "subvol-") {
		f.AddWarning("A volume is attached twice, which can corrupt its data",
			fmt.Sprintf("%s gets %s in %s and in %s. Attach it in only one slot, unless the guest never uses both at once.",
				c.Kind.Describe(c.State), volid, slot, strings.Join(others, ", ")))
	}
}

// otherSlotsOf returns the other slots that have the same volume as slot, sorted. It returns none unless the guest owns
// the volume.
func otherSlotsOf(g predict.Guest, values predict.Values, slot string) (others []string) {
	volid := values.Get(slot).Volume()
	hasName := volid != "" && !predict.IsUnnamed(volid) && !codec.RequestsVolume(volid)
	if !hasName || !g.Owns(slot, values.Get(slot)) {
		return nil
	}
	for other, device := range values.All() {
		if other != slot && guestconfig.IsDrive(other) && device.Volume() == volid {
			others = append(others, other)
		}
	}
	slices.Sort(others)
	return others
}

// movesVolume reports whether the update moves the volume in a slot to another storage or format, other than by a
// migration.
func movesVolume(c *guestplan.Change, slot string) bool {
	disk, configured := codec.Disk{Volume: c.OwnVolume(slot)}, c.Kind.DeviceIn(c.Config, slot)
	storage, format := settings.TextOf(settings.Field(configured, "storage")), settings.TextOf(settings.Field(configured, "format"))
	changesStorage := storage != "" && storage != disk.Storage()
	changesFormat := format != "" && format != disk.VolumeFormat()
	differs := changesStorage || changesFormat
	return differs && disk.Storage() != "" && !c.ArrivesAsConfigured(slot)
}
