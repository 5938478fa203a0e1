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

// Swap is the swap record: the progress of a VM's reinstall, with the old disks that it replaces. It is stored in the
// VM's ownership marker.
type Swap struct {
	records.Swap
	// Stopped is set if the VM was not running before the reinstall.
	Stopped bool

	// finished counts the VM's reinstalls that can no longer be undone.
	finished int
	// outdated is set if the ownership marker in PVE still lists volumes that were dropped from this swap record.
	outdated bool
}

// SwapOf reads the swap record from a VM's ownership marker. It drops the recorded volume names that no longer refer
// to an old disk, and finds the phase of a record that has none.
func SwapOf(config *guestconfig.Config) (swap Swap, inProgress bool) {
	swap.finished = records.ReinstallsIn(config.Description())
	marker, _ := config.Marker()
	if swap.Swap, inProgress = records.ParseSwap(marker.Progress, guestconfig.VolumeSlots.Has); !inProgress {
		return swap, false
	}
	swap.Stopped = marker.Stopped
	lacksPhase := swap.Phase == ""
	if lacksPhase {
		swap.Phase, swap.Swaps = records.SwapStaging, swap.unfinished(config)
	}
	for _, volid := range slices.Clone(swap.Old) {
		if !swap.isStillOld(config, volid) {
			swap.forget(config, volid)
		}
	}
	if lacksPhase && swap.hasNewDisksInPlace(config) {
		swap.Phase = records.SwapSwapped
	}
	return swap, true
}

// isStillOld reports whether a recorded old volume is still where the reinstall left it. Otherwise somebody has
// deleted the volume or put it to use, and PVE may give its name to another volume.
func (s Swap) isStillOld(config *guestconfig.Config, volid string) bool {
	unused, home := len(lifecycle.UnusedSlotsOf(volid)(config)) > 0, s.originalSlotOf(volid)
	switch {
	case home != "":
		wasDetachedBySwap := unused && !s.isUntouched()
		return codec.VolumeIn(config.Get(home)) == volid || wasDetachedBySwap
	case unused:
		return true
	}
	return s.Phase == records.SwapStaging && isAttached(config, volid)
}

// forget drops an old volume from the swap record. If it is one of the original disks and has been swapped out, the
// reinstall can no longer be undone, so its disk swaps are added to the VM's count of finished reinstalls.
func (s *Swap) forget(config *guestconfig.Config, volid string) {
	s.outdated = true
	s.Old = slices.DeleteFunc(s.Old, func(old string) bool { return old == volid })
	switch home := s.originalSlotOf(volid); {
	case home == "":
	case s.isUntouched():
		delete(s.Originals, home)
	default:
		s.finished += s.unfinished(config)
		s.Former = append(s.Former, s.From)
		s.Originals, s.Was, s.From, s.Swaps = nil, nil, "", 0
	}
}

// Forget drops old volumes from the swap record, so that they are not deleted.
func (s *Swap) Forget(config *guestconfig.Config, volids ...string) {
	for _, volid := range volids {
		s.forget(config, volid)
	}
}

// LimitTo drops from the swap record each old volume that an earlier read of that record (the argument earlier) does
// not list. The name of such a volume may belong to another volume by now.
func (s *Swap) LimitTo(earlier Swap, config *guestconfig.Config) {
	for _, volid := range slices.Clone(s.Old) {
		if !slices.Contains(earlier.Old, volid) {
			s.forget(config, volid)
		}
	}
}

// dropUnreplacedDisks drops from the swap record the attached disks that an earlier run was about to replace, but
// that this run keeps. Otherwise they would be deleted as old disks once they are detached. It reports whether there
// were any.
func (s *Swap) dropUnreplacedDisks(config *guestconfig.Config, replaced map[string]string) (released bool) {
	for slot, disk := range config.Disks() {
		if replaced[slot] == "" && slices.Contains(s.Old, disk.Volume) {
			s.Old = slices.DeleteFunc(s.Old, func(old string) bool { return old == disk.Volume })
			delete(s.Originals, s.originalSlotOf(disk.Volume))
			released = true
		}
	}
	return released
}

// originalSlotOf returns the slot that a volume had before the reinstall, or "" if it is not one of the original
// disks.
func (s Swap) originalSlotOf(volid string) string {
	for slot, original := range s.Originals {
		if original == volid {
			return slot
		}
	}
	return ""
}

// isUntouched reports whether the reinstall has not yet detached any of the VM's original disks.
func (s Swap) isUntouched() bool { return s.Phase == records.SwapStaging && s.Swaps == 0 }

// isAttached reports whether a volume is attached to the VM as a disk, other than a new disk that waits in a spare
// slot.
func isAttached(config *guestconfig.Config, volid string) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(config.Disks())), func(disk codec.Disk) bool {
		return disk.Volume == volid && !IsStaged(disk.Text())
	})
}

// Marker returns the VM's ownership marker with this swap record in it.
func (s Swap) Marker(guest proxmox.Guest) records.Marker {
	return records.Marker{UID: guest.UID, VMID: guest.VMID, Creating: true, Progress: s.Encode(), Stopped: s.Stopped, Reinstalls: s.finished}
}

// Outdated reports whether the ownership marker in PVE lists a volume that is no longer an old disk. The swap record
// must then be written before anything creates a volume, which could get the same name.
func (s Swap) Outdated() bool { return s.outdated }

// Update returns the configuration update that writes the swap record to the VM's ownership marker.
func (s Swap) Update(guest proxmox.Guest, config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
	description, err := withMarker(config, s.Marker(guest))
	return proxmox.ConfigUpdate{Set: map[string]string{"description": description}}, err
}

// Swapped reports whether the VM's new disks are in their final slots.
func (s Swap) Swapped(config *guestconfig.Config) bool {
	return s.Phase != records.SwapStaging && s.hasNewDisksInPlace(config)
}

func (s Swap) hasNewDisksInPlace(config *guestconfig.Config) bool {
	hasOldDisk := slices.ContainsFunc(s.Old, func(volid string) bool { return isAttached(config, volid) })
	return s.Source != "" && !hasOldDisk && !HasStaged(config)
}

// Detached returns the old volumes that are unused, which [FinishSwap] would delete now.
func (s Swap) Detached(config *guestconfig.Config) []string {
	return slices.DeleteFunc(slices.Clone(s.Old), func(volid string) bool { return len(lifecycle.UnusedSlotsOf(volid)(config)) == 0 })
}

// FormerSources returns the sources that the VM has had disks from before its unfinished reinstalls. A record without new
// disks may have lost the last one, which is then the one in the state.
func (s Swap) FormerSources(inState string) []string {
	switch {
	case s.From != "":
		return append(slices.Clone(s.Former), s.From)
	case len(s.New) == 0 && inState != s.Source:
		return append(slices.Clone(s.Former), inState)
	}
	return s.Former
}

// Count returns how often a VM has been reinstalled. Unfinished reinstalls count too, unless the original disks are
// attached.
func Count(config *guestconfig.Config) int {
	swap, _ := SwapOf(config)
	return swap.finished + swap.unfinished(config)
}

// unfinished returns how many disk swaps would be undone by attaching the VM's original disks again.
func (s Swap) unfinished(config *guestconfig.Config) int {
	for slot, original := range s.Originals {
		if codec.VolumeIn(config.Get(slot)) != original {
			return max(s.Swaps, 1) // A record without a phase has no count.
		}
	}
	return 0
}

// countSwap updates the swap record for a swap in which the new disks replace the disks in config.
func (s *Swap) countSwap(config *guestconfig.Config) {
	s.Phase, s.Returned = records.SwapSwapped, false
	if len(s.Originals) == 0 {
		s.finished++
		return
	}
	s.Swaps = s.unfinished(config) + 1
}

// Rename replaces each volume ID in the swap record with now(volid), the ID that the volume has after a migration.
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

// addOld adds volumes to the old volumes, which are deleted at the end of the reinstall.
func (s *Swap) addOld(volids ...string) {
	s.Old = slices.Compact(slices.Sorted(slices.Values(slices.Concat(s.Old, volids))))
}

// withMarker returns a VM's description with its ownership marker replaced.
func withMarker(config *guestconfig.Config, marker records.Marker) (string, error) {
	return records.ReplaceMarker(config.Description(), marker)
}
