package proxmox

import (
	"context"
	"fmt"
	"slices"

	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Deletion names a volume that may be deleted.
type Deletion struct {
	Volume string
	// Slot is where the guest has it attached, or "" if it is deleted only as an unused volume.
	Slot string `json:",omitempty"`
	// Size is the size that the guest's configuration shows, or 0 if it shows none.
	Size codec.Size `json:",omitempty"`
	// When is the condition on which it is deleted, for the plan's warning, or "".
	When string `json:",omitempty"`
}

// Deletions are the volumes that an operation may delete: those that the approved plan named, and
// those that the operation itself has created.
type Deletions []Deletion

// DeletionOf names the volume of a drive or mount point.
func DeletionOf(slot, device string) Deletion {
	if guestconfig.UnusedSlots.Has(slot) {
		slot = "" // PVE renumbers these.
	}
	return Deletion{Volume: codec.VolumeIn(device), Slot: slot, Size: guestconfig.SizeIn(device)}
}

// AsUnused names volumes that are deleted only if the guest has them as unused volumes.
func AsUnused(volids ...string) Deletions {
	list := make(Deletions, len(volids))
	for i, volid := range volids {
		list[i].Volume = volid
	}
	return list
}

// Has reports whether a volume is in the list.
func (list Deletions) Has(volid string) bool {
	return slices.ContainsFunc(list, func(d Deletion) bool { return d.Volume == volid })
}

// Covers reports whether the list names the volume of a device: as an unused volume, or in this slot
// and with this size. PVE gives a volume's name out again.
func (list Deletions) Covers(slot, device string) bool {
	found := DeletionOf(slot, device)
	return slices.ContainsFunc(list, func(d Deletion) bool {
		hasSameSlotAndSize := d.Slot == found.Slot && d.Size == found.Size
		return d.Volume == found.Volume && (found.Slot == "" || hasSameSlotAndSize)
	})
}

// Volumes returns the IDs.
func (list Deletions) Volumes() []string {
	volids := make([]string, len(list))
	for i, d := range list {
		volids[i] = d.Volume
	}
	return volids
}

// DeletableVolumes permits one call that deletes the volumes in some slots of a managed guest. Only
// the gate grants it.
type DeletableVolumes struct{ volumes *OwnedVolumes }

func (v *DeletableVolumes) open() (own *Owned, slots []string) {
	if v == nil {
		return nil, nil
	}
	return v.volumes.open()
}

// UnplannedDeletionError reports a volume that is kept because the plan did not name it.
type UnplannedDeletionError struct{ Slot, Device string }

func (e *UnplannedDeletionError) Error() string {
	return fmt.Sprintf("%s now contains %s, which is kept because the plan did not show its deletion", e.Slot, guestconfig.DescribeDevice(e.Slot, e.Device))
}

// PermitDeletion turns the permission for a guest into one that deletes the volumes in slots. The
// guest must own each of them, and list must cover it.
func (g *Gate) PermitDeletion(ctx context.Context, own *Owned, list Deletions, slots ...string) (*DeletableVolumes, error) {
	volumes, err := g.OwnVolumes(ctx, own, slots...)
	if err != nil {
		return nil, err
	}
	for _, slot := range slots {
		device := own.Config().Get(slot)
		if device == "" {
			device = own.Config().Pending[slot] // An unused volume that was added while the guest ran.
		}
		if !list.Covers(slot, device) {
			return nil, &UnplannedDeletionError{Slot: slot, Device: device}
		}
	}
	return &DeletableVolumes{volumes}, nil
}

// deletesVolume reports whether an update removes an unused volume, which makes PVE delete it.
func (u ConfigUpdate) deletesVolume() bool {
	return slices.ContainsFunc(u.Delete, guestconfig.UnusedSlots.Has)
}
