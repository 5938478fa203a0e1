package vmreinstall

import (
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// A disk that only the new template has is staged like the others, and swapped into an empty slot. The record names it
// from then on, because the state of a killed run does not, and because the way back has to take it away again.
//
// Another disk can get its slot and its name, and a disk that the VM writes to has no fingerprint. So it also gets an
// option that PVE never sets by itself, with its default value. The VM does not see that option, and a detach drops it.
const markOption, markValue = "shared", "0"

// AsAddition returns a template's disk with the options that it has once a reinstall has added it.
func AsAddition(disk codec.Disk) codec.Disk {
	if _, isSet := disk.Get(markOption); !isSet {
		disk, _ = codec.ParseDisk(disk.Text() + "," + markOption + "=" + markValue) // Its own text is valid.
	}
	return disk
}

// hasAdded reports whether a drive is proven to be the disk that the reinstall has added to its slot.
func (s Swap) hasAdded(slot, drive string) bool {
	disk, _ := codec.ParseDisk(drive)
	_, isMarked := disk.Get(markOption)
	return isMarked && disk.Volume == s.Added[slot]
}

// UnprovenSlots returns the sorted slots to which the reinstall has added a disk, and that may have another one by now.
func (s Swap) UnprovenSlots(config *guestconfig.Config, except ...string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.Added)), func(slot string) bool {
		return config.Disks()[slot].Volume == "" || s.hasAdded(slot, config.Get(slot)) || slices.Contains(except, slot)
	})
}

// Additions has the template's disks that a reinstall puts into empty slots. They have the options of [AsAddition].
type Additions map[string]codec.Disk

// AddedSlots returns the sorted slots that still have the disks which the reinstall has added, apart from some.
func (s Swap) AddedSlots(config *guestconfig.Config, except ...string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.Added)), func(slot string) bool {
		return !s.hasAdded(slot, config.Get(slot)) || slices.Contains(except, slot)
	})
}

// fillsEmptySlot reports whether a staged disk is an addition whose slot is still empty.
func (a Additions) fillsEmptySlot(config *guestconfig.Config, slot string) bool {
	_, isAddition := a[slot]
	return isAddition && config.Get(slot)+config.Wanted(slot) == ""
}

// recordOld records the disk that a staged one is to replace. One that an earlier swap has added is no original.
func (s *Swap) recordOld(config *guestconfig.Config, slot string) {
	old := codec.VolumeIn(config.Get(slot))
	if old == "" {
		return
	}
	s.addOld(old)
	if s.isForeign(slot, old) {
		s.Stranded = append(s.Stranded, old)
	}
	if s.From != "" && !s.hasAdded(slot, config.Get(slot)) {
		s.AddOriginal(slot, old)
	}
}

// swapIn returns the value that puts a staged volume into its slot.
func (s *Swap) swapIn(config *guestconfig.Config, slot, volid string, additions Additions) (string, error) {
	if additions.fillsEmptySlot(config, slot) {
		s.SetAdded(slot, volid)
		return withVolume(additions[slot], volid), nil
	}
	old, err := codec.ParseDisk(config.Wanted(slot))
	if s.hasAdded(slot, config.Wanted(slot)) {
		s.SetAdded(slot, volid)
	}
	s.SetNew(slot, volid)
	return withVolume(old, volid), err
}

// takeBackAdded makes an update detach the added disks, which become old ones. The staying slots keep theirs.
func (s *Swap) takeBackAdded(config *guestconfig.Config, update *proxmox.ConfigUpdate, staying []string) {
	for _, slot := range s.AddedSlots(config, staying...) {
		s.addOld(s.Added[slot])
		update.Delete = append(update.Delete, slot)
	}
}
