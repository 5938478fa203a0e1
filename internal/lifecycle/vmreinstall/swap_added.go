package vmreinstall

import (
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// A disk that only the new template has is created in a spare slot like the other new disks, and then moved into an
// empty slot. From then on, the swap record in the marker names the disk, because the state of a killed run does not,
// and because undoing the reinstall has to remove the disk again.
//
// Another disk can later get the same slot and name, and a disk that the VM writes to has no fingerprint. So each new
// disk is marked with an option that PVE never sets by itself, at its default value. The VM does not see that option,
// and detaching the disk drops it.
const markOption, markValue = "shared", "0"

// AsAddition returns a disk with the extra option that marks it as a new disk of a reinstall.
func AsAddition(disk codec.Disk) codec.Disk {
	if !isMarked(disk) {
		// The text of a parsed disk is always valid.
		disk, _ = codec.ParseDisk(disk.Text() + "," + markOption + "=" + markValue)
	}
	return disk
}

func isMarked(disk codec.Disk) bool {
	_, isSet := disk.Get(markOption)
	return isSet
}

// withoutMark returns the options of a new disk for the old disk that takes its place again.
func withoutMark(disk codec.Disk) codec.Disk {
	if value, _ := disk.Get(markOption); value == markValue {
		disk.Delete(markOption)
	}
	return disk
}

// hasAdded reports whether a drive is proven to be the disk that the reinstall has added to its slot.
func (s Swap) hasAdded(slot, drive string) bool {
	disk, _ := codec.ParseDisk(drive)
	return isMarked(disk) && disk.Volume == s.Added[slot]
}

// UnprovenSlots returns the sorted slots to which the reinstall has added a disk, but whose current disk cannot be
// proven to be that disk. The slots in the argument except are omitted.
func (s Swap) UnprovenSlots(config *guestconfig.Config, except ...string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.Added)), func(slot string) bool {
		return config.Disks()[slot].Volume == "" || s.hasAdded(slot, config.Get(slot)) || slices.Contains(except, slot)
	})
}

// Additions has the template's disks that a reinstall puts into empty slots, by slot. They have the options of
// [AsAddition].
type Additions map[string]codec.Disk

// AddedSlots returns the sorted slots that still have the disks which the reinstall has added. The slots in the
// argument except are omitted.
func (s Swap) AddedSlots(config *guestconfig.Config, except ...string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.Added)), func(slot string) bool {
		return !s.hasAdded(slot, config.Get(slot)) || slices.Contains(except, slot)
	})
}

// fillsEmptySlot reports whether the new disk for a slot is one that the reinstall adds to the VM, and the slot is
// still empty.
func (a Additions) fillsEmptySlot(config *guestconfig.Config, slot string) bool {
	_, isAddition := a[slot]
	return isAddition && config.Get(slot)+config.Wanted(slot) == ""
}

// recordOld notes in the swap record that the disk in a slot is about to be replaced by a new disk. Unless an earlier
// swap has added the disk, it is also noted as an original disk, which undoing the reinstall attaches again.
func (s *Swap) recordOld(config *guestconfig.Config, slot string) {
	old := codec.VolumeIn(config.Get(slot))
	if old == "" {
		return
	}
	s.addOld(old)
	if s.isForeign(slot, config.Get(slot)) {
		s.Stranded = append(s.Stranded, old)
	}
	if s.From != "" && !s.hasAdded(slot, config.Get(slot)) {
		s.AddOriginal(slot, old)
	}
}

// swapIn records that the new volume volid moves into a slot, and returns the slot's new property string.
func (s *Swap) swapIn(config *guestconfig.Config, slot, volid string, additions Additions) (string, error) {
	if additions.fillsEmptySlot(config, slot) {
		s.SetAdded(slot, volid)
		return withVolume(additions[slot], volid), nil
	}
	old, err := codec.ParseDisk(config.Wanted(slot))
	if s.hasAdded(slot, config.Wanted(slot)) {
		s.SetAdded(slot, volid)
	}
	if err != nil {
		return "", err
	}
	return s.replace(slot, volid, old), nil
}

// replace records that the new volume volid takes the place of another, and returns the slot's new property string.
func (s *Swap) replace(slot, volid string, options codec.Disk) string {
	s.SetNew(slot, volid)
	s.Marks = true
	return withVolume(AsAddition(options), volid)
}

// takeBackAdded extends an update so that it detaches the disks which the reinstall has added, and records them as old
// disks. The slots in the argument staying keep their disks.
func (s *Swap) takeBackAdded(config *guestconfig.Config, update *proxmox.ConfigUpdate, staying []string) {
	for _, slot := range s.AddedSlots(config, staying...) {
		s.addOld(s.Added[slot])
		update.Delete = append(update.Delete, slot)
	}
}
