package vmreinstall

import (
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// Swap is a reinstall in progress, as the marker records it.
type Swap struct {
	records.Swap
	// Stopped is set if the VM was not running before.
	Stopped bool

	// finished counts the reinstalls that cannot be taken back.
	finished int
	// outdated is set if the marker has names that this record has dropped.
	outdated bool
}

// SwapOf reads the swap record from a VM's marker, without the names that no longer mean an old disk.
func SwapOf(config *guestconfig.Config) (swap Swap, inProgress bool) {
	swap.finished = records.ReinstallsIn(config.Description())
	marker, _ := config.Marker()
	if swap.Swap, inProgress = records.ParseSwap(marker.Progress, guestconfig.DiskSlots.Has); !inProgress {
		return swap, false
	}
	swap.Stopped = marker.Stopped
	for _, volid := range slices.Clone(swap.Old) {
		if !swap.isStillOld(config, volid) {
			swap.forget(config, volid)
		}
	}
	return swap, true
}

// isStillOld reports whether a recorded volume is where the reinstall left it. Otherwise someone has
// deleted it or put it to use, and PVE may give its name to another volume.
func (s Swap) isStillOld(config *guestconfig.Config, volid string) bool {
	unused, home := len(lifecycle.UnusedSlotsOf(volid)(config)) > 0, s.homeOf(volid)
	switch {
	case home != "":
		wasDetachedBySwap := unused && !s.isUntouched()
		return codec.VolumeIn(config.Get(home)) == volid || wasDetachedBySwap
	case unused:
		return true
	}
	awaitsSwap := s.Phase == records.SwapStaging || s.Phase == ""
	return awaitsSwap && isAttached(config, volid)
}

// forget drops a volume from the record. Without one of the originals there is no way back, so the
// swaps so far count for good.
func (s *Swap) forget(config *guestconfig.Config, volid string) {
	s.outdated = true
	s.Old = slices.DeleteFunc(s.Old, func(old string) bool { return old == volid })
	switch home := s.homeOf(volid); {
	case home == "":
	case s.isUntouched():
		delete(s.Originals, home)
	default:
		s.finished += s.unfinished(config)
		s.Former = append(s.Former, s.From)
		s.Originals, s.From, s.Swaps = nil, "", 0
	}
}

// Forget drops old volumes from the record.
func (s *Swap) Forget(config *guestconfig.Config, volids ...string) {
	for _, volid := range volids {
		s.forget(config, volid)
	}
}

// LimitTo drops the names that an earlier read of the record has dropped. They may be other volumes' by now.
func (s *Swap) LimitTo(earlier Swap, config *guestconfig.Config) {
	for _, volid := range slices.Clone(s.Old) {
		if !slices.Contains(earlier.Old, volid) {
			s.forget(config, volid)
		}
	}
}

// releaseOthers drops the attached disks that an earlier run was about to replace, and this one is not. They
// would be deleted as old disks once they are detached. It reports whether there were any.
func (s *Swap) releaseOthers(config *guestconfig.Config, replaced map[string]string) (released bool) {
	for slot, disk := range config.Disks() {
		if replaced[slot] == "" && slices.Contains(s.Old, disk.Volume) {
			s.Old = slices.DeleteFunc(s.Old, func(old string) bool { return old == disk.Volume })
			delete(s.Originals, s.homeOf(disk.Volume))
			released = true
		}
	}
	return released
}

// homeOf returns the slot of an original, or "" for any other volume.
func (s Swap) homeOf(volid string) string {
	for slot, original := range s.Originals {
		if original == volid {
			return slot
		}
	}
	return ""
}

// isUntouched reports whether the reinstall has not detached an original yet.
func (s Swap) isUntouched() bool { return s.Phase == records.SwapStaging && s.Swaps == 0 }

// isAttached reports whether a volume is a disk of the VM, and not a staged one.
func isAttached(config *guestconfig.Config, volid string) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(config.Disks())), func(disk codec.Disk) bool {
		return disk.Volume == volid && !IsStaged(disk.Text())
	})
}

// Marker returns the VM's marker with this record.
func (s Swap) Marker(guest proxmox.Guest) records.Marker {
	return records.Marker{UID: guest.UID, VMID: guest.VMID, Creating: true, Progress: s.Encode(), Stopped: s.Stopped, Reinstalls: s.finished}
}

// Outdated reports whether the marker names a volume that is no longer an old disk. The record must
// then be written before anything can create a volume.
func (s Swap) Outdated() bool { return s.outdated }

// Update returns the update that writes the record.
func (s Swap) Update(guest proxmox.Guest, config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
	description, err := withMarker(config, s.Marker(guest))
	return proxmox.ConfigUpdate{Set: map[string]string{"description": description}}, err
}

// Swapped reports whether the VM's new disks are in their final slots.
func (s Swap) Swapped(config *guestconfig.Config) bool {
	hasOldDisk := slices.ContainsFunc(s.Old, func(volid string) bool { return isAttached(config, volid) })
	isPastStaging := s.Source != "" && s.Phase != records.SwapStaging
	return isPastStaging && !hasOldDisk && !HasStaged(config)
}

// Detached returns the old volumes that are unused, which [FinishSwap] would delete now.
func (s Swap) Detached(config *guestconfig.Config) []string {
	return slices.DeleteFunc(slices.Clone(s.Old), func(volid string) bool { return len(lifecycle.UnusedSlotsOf(volid)(config)) == 0 })
}

// Count counts a VM's reinstalls. Unfinished ones count unless the originals are attached.
func Count(config *guestconfig.Config) int {
	swap, _ := SwapOf(config)
	return swap.finished + swap.unfinished(config)
}

// unfinished counts the swaps that a return to the originals would take back.
func (s Swap) unfinished(config *guestconfig.Config) int {
	for slot, original := range s.Originals {
		if codec.VolumeIn(config.Get(slot)) != original {
			return max(s.Swaps, 1) // Earlier releases did not count swaps.
		}
	}
	return 0
}

// countSwap records that the staged disks replace those in config.
func (s *Swap) countSwap(config *guestconfig.Config) {
	s.Phase, s.Returned = records.SwapSwapped, false
	if len(s.Originals) == 0 {
		s.finished++
		return
	}
	s.Swaps = s.unfinished(config) + 1
}

// Rename gives the recorded volumes the IDs that they have after a migration.
func (s *Swap) Rename(now func(volid string) string) {
	fingerprints := map[string]string{}
	for i, volid := range s.Old {
		s.Old[i], fingerprints[now(volid)] = now(volid), s.Fingerprints[volid]
	}
	s.Fingerprints = fingerprints
	for i, volid := range s.Stranded {
		s.Stranded[i] = now(volid)
	}
	for _, bySlot := range []map[string]string{s.Originals, s.Added, s.New} {
		for slot, volid := range bySlot {
			bySlot[slot] = now(volid)
		}
	}
}

// addOld adds volumes to those that are deleted at the end.
func (s *Swap) addOld(volids ...string) {
	s.Old = slices.Compact(slices.Sorted(slices.Values(slices.Concat(s.Old, volids))))
}

// withMarker returns a VM's description with its marker replaced.
func withMarker(config *guestconfig.Config, marker records.Marker) (string, error) {
	return records.ReplaceMarker(config.Description(), marker)
}
