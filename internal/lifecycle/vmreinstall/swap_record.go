package vmreinstall

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Swap is the record of a reinstall in progress, stored in the marker.
type Swap struct {
	// Source identifies what the new disks are created from.
	Source string
	// Old are the volumes to delete at the end, if they are unused by then.
	Old []string
	// Stopped is set if the VM was not running before.
	Stopped bool
	// Again is set if this follows an unfinished reinstall that had already swapped its disks in.
	Again bool
	// Originals are the disks from before the reinstall, by slot, and From identifies what they
	// were created from. Both are empty if that is not known, or if one of them is gone.
	Originals map[string]string
	From      string
	// Copies is set if a temporary clone of the template may exist.
	Copies bool
	// Phase is empty in the record of an earlier release.
	Phase SwapPhase

	// finished counts the reinstalls that cannot be taken back, and swaps those since the originals.
	finished, swaps int
	// outdated is set if the marker has names that this record has dropped.
	outdated bool
}

// SwapPhase is how far a reinstall has come.
type SwapPhase string

// The phases of a reinstall. In SwapKept it is complete, but no apply has seen the VM ready.
const (
	SwapStaging SwapPhase = "staging"
	SwapSwapped SwapPhase = "swapped"
	SwapKept    SwapPhase = "kept"
)

// The record is reinstall:<source>[-<phase>-<swaps>][-again][-copies][-from-<source>]:[<slot>=]<volume>,
// and more volumes.
const (
	swapPrefix   = "reinstall:"
	againSuffix  = "-again"
	copiesSuffix = "-copies"
	fromInfix    = "-from-"
)

var phaseSuffix = regexp.MustCompile(`^(.*)-(staging|swapped|kept)-(\d+)$`)

// SwapOf reads the swap record from a VM's marker, without the names that no longer mean an old disk.
func SwapOf(config *guestconfig.Config) (swap Swap, inProgress bool) {
	swap.finished = codec.ReinstallsIn(config.Description())
	marker, _ := config.Marker()
	note, inProgress := strings.CutPrefix(marker.Source, swapPrefix)
	if !inProgress {
		return swap, false
	}
	source, old, _ := strings.Cut(note, ":")
	source, swap.From, _ = strings.Cut(source, fromInfix)
	source, swap.Copies = strings.CutSuffix(source, copiesSuffix)
	swap.Source, swap.Again = strings.CutSuffix(source, againSuffix)
	if parts := phaseSuffix.FindStringSubmatch(swap.Source); parts != nil {
		swap.Source, swap.Phase = parts[1], SwapPhase(parts[2])
		swap.swaps, _ = strconv.Atoi(parts[3])
	}
	swap.Stopped = marker.Stopped
	for _, volid := range codec.SplitAny(old, ",") {
		if slot, original, found := strings.Cut(volid, "="); found && guestconfig.DiskSlots.Has(slot) {
			swap.addOriginal(slot, original)
			volid = original
		}
		swap.Old = append(swap.Old, volid)
	}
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
		return codec.VolumeIn(config.Get(home)) == volid || unused && !s.isUntouched()
	case unused:
		return true
	}
	awaitsSwap := s.Phase == SwapStaging || s.Phase == ""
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
		s.Originals, s.From, s.swaps = nil, "", 0
	}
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
func (s Swap) isUntouched() bool { return s.Phase == SwapStaging && s.swaps == 0 }

// isAttached reports whether a volume is a disk of the VM, and not a staged one.
func isAttached(config *guestconfig.Config, volid string) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(config.Disks())), func(disk codec.Disk) bool {
		return disk.Volume == volid && !IsStaged(disk.Text())
	})
}

// Encode encodes the record as the marker's source.
func (s Swap) Encode() string {
	source := s.Source
	if s.Phase != "" {
		source += fmt.Sprintf("-%s-%d", s.Phase, s.swaps)
	}
	if s.Again {
		source += againSuffix
	}
	if s.Copies {
		source += copiesSuffix
	}
	if s.From != "" {
		source += fromInfix + s.From
	}
	old := slices.Clone(s.Old)
	for slot, volid := range s.Originals {
		if i := slices.Index(old, volid); i >= 0 {
			old[i] = slot + "=" + volid
		}
	}
	return swapPrefix + source + ":" + strings.Join(old, ",")
}

// Marker returns the VM's marker with this record.
func (s Swap) Marker(guest proxmox.Guest) codec.Marker {
	return codec.Marker{UID: guest.UID, VMID: guest.VMID, Creating: true, Source: s.Encode(), Stopped: s.Stopped, Reinstalls: s.finished}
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
	return s.Source != "" && s.Phase != SwapStaging && !hasOldDisk && !HasStaged(config)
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
			return max(s.swaps, 1) // Earlier releases did not count swaps.
		}
	}
	return 0
}

// countSwap records that the staged disks replace those in config.
func (s *Swap) countSwap(config *guestconfig.Config) {
	s.Phase = SwapSwapped
	if len(s.Originals) == 0 {
		s.finished++
		return
	}
	s.swaps = s.unfinished(config) + 1
}

// Rename gives the recorded volumes the IDs that they have after a migration, and reports whether any
// differs.
func (s *Swap) Rename(now func(volid string) string) bool {
	before := slices.Clone(s.Old)
	for i, volid := range s.Old {
		s.Old[i] = now(volid)
	}
	for slot, volid := range s.Originals {
		s.Originals[slot] = now(volid)
	}
	return !slices.Equal(before, s.Old)
}

// addOld adds volumes to those that are deleted at the end.
func (s *Swap) addOld(volids ...string) {
	s.Old = slices.Compact(slices.Sorted(slices.Values(slices.Concat(s.Old, volids))))
}

// addOriginal records a slot's disk, unless an earlier attempt has recorded one.
func (s *Swap) addOriginal(slot, volid string) {
	if s.Originals == nil {
		s.Originals = map[string]string{}
	}
	s.Originals[slot] = cmp.Or(s.Originals[slot], volid)
}

// withMarker returns a VM's description with its marker replaced.
func withMarker(config *guestconfig.Config, marker codec.Marker) (string, error) {
	return codec.ReplaceMarker(config.Description(), marker)
}
