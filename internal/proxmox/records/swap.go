package records

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/proxmox/codec"
)

// Swap is the progress of a VM's reinstall:
//
//	reinstall:<source>[-<phase>-<swaps>][-again][-copies][-from-<source>]:[<slot>=]<volume>,...
type Swap struct {
	// Source identifies what the new disks are created from.
	Source string
	// Old are the volumes to delete at the end, if they are unused by then.
	Old []string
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
	// Swaps counts the swaps since the originals.
	Swaps int
}

// SwapPhase is how far a reinstall has come.
type SwapPhase string

// The phases of a reinstall. In SwapKept it is complete, but no apply has seen the VM ready.
const (
	SwapStaging SwapPhase = "staging"
	SwapSwapped SwapPhase = "swapped"
	SwapKept    SwapPhase = "kept"
)

const (
	againSuffix  = "-again"
	copiesSuffix = "-copies"
	fromInfix    = "-from-"
)

var phaseSuffix = regexp.MustCompile(`^(.*)-(staging|swapped|kept)-(\d+)$`)

// ParseSwap parses a marker's progress. isSlot tells a disk's slot from the start of a volume's ID.
func ParseSwap(progress string, isSlot func(string) bool) (swap Swap, ok bool) {
	text, ok := strings.CutPrefix(progress, swapPrefix)
	if !ok {
		return swap, false
	}
	source, old, _ := strings.Cut(text, ":")
	source, swap.From, _ = strings.Cut(source, fromInfix)
	source, swap.Copies = strings.CutSuffix(source, copiesSuffix)
	swap.Source, swap.Again = strings.CutSuffix(source, againSuffix)
	if parts := phaseSuffix.FindStringSubmatch(swap.Source); parts != nil {
		swap.Source, swap.Phase = parts[1], SwapPhase(parts[2])
		swap.Swaps, _ = strconv.Atoi(parts[3])
	}
	for _, volid := range codec.SplitAny(old, ",") {
		if slot, original, found := strings.Cut(volid, "="); found && isSlot(slot) {
			swap.AddOriginal(slot, original)
			volid = original
		}
		swap.Old = append(swap.Old, volid)
	}
	return swap, true
}

// AddOriginal records a slot's disk, unless an earlier attempt has recorded one.
func (s *Swap) AddOriginal(slot, volid string) {
	if s.Originals == nil {
		s.Originals = map[string]string{}
	}
	s.Originals[slot] = cmp.Or(s.Originals[slot], volid)
}

// Encode returns the record as a marker's progress.
func (s Swap) Encode() string {
	source := s.Source
	if s.Phase != "" {
		source += fmt.Sprintf("-%s-%d", s.Phase, s.Swaps)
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

// StagedSerial returns the serial number of a new disk that waits in a spare slot for its own.
func StagedSerial(slot string) string { return stagedPrefix + slot }

// ParseStagedSerial returns the slot that a disk with this serial number waits for.
func ParseStagedSerial(serial string) (slot string, ok bool) {
	return strings.CutPrefix(serial, stagedPrefix)
}
