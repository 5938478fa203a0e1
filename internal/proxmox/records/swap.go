package records

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

// Swap is the progress of a VM's reinstall, or of its restore in place:
//
//	reinstall:<source>[-<phase>-<swaps>][-again][-copies][-from-<source>]:[<slot>=]<volume>,...[,fingerprints=<fingerprint>+...][,added.<slot>=<volume>,...]
//	[,new.<slot>=<volume>,...][,stranded=<volume>,...][,former=<source>,...][,returned][,marks][,was.<key>=<escaped value>,...]
type Swap struct {
	// Source identifies what the new disks are created from.
	Source string
	// Old are the volumes to delete at the end, if they are unused by then.
	Old []string
	// Fingerprints has the [Fingerprint] that each old volume had when it was detached, or else its [SizeOnly] or [NameOnly], if any.
	Fingerprints map[string]string
	// Again is set if this follows an unfinished reinstall that had already swapped its disks in.
	Again bool
	// Originals are the disks from before the reinstall, by slot, and From identifies what they
	// were created from. Both are empty if that is not known, or if one of them is gone.
	Originals map[string]string
	From      string
	// Added are the disks that the reinstall has put into empty slots, by slot.
	Added map[string]string
	// New are the disks that the reinstall has put in the place of others, by slot. A record may lack them.
	New map[string]string
	// Marks is set if those disks have an option that a later disk with the same name lacks.
	Marks bool
	// Stranded are old volumes that no revert brings back, and that none may delete either: the originals
	// of a way back that is lost, and an operator's disks. Former has the From of each such way back.
	Stranded, Former []string
	// Returned is set once the VM has its originals back, so that the old volumes are those of a failed reinstall.
	Returned bool
	// Was has the values that a restore has replaced, by key. A key that the VM lacked has "".
	Was map[string]string
	// Copies is set if a temporary clone of the template, or the temporary VM of a restore, may exist.
	Copies bool
	// Phase is empty if the record has none. vmreinstall.SwapOf then finds it from the VM's disks.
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
	addedPrefix  = "added."
	newPrefix    = "new."
	wasPrefix    = "was."
	strandedKey  = "stranded"
	formerKey    = "former"
	returnedWord = "returned"
	marksWord    = "marks"
	sizePrefix   = "size"
	// fingerprintsKey is followed by one fingerprint for each old volume, or by noFingerprint in its place.
	fingerprintsKey = "fingerprints="
	noFingerprint   = "------------"
)

var phaseSuffix = lazyregexp.New(`^(.*)-(staging|swapped|kept)-(\d+)$`)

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
	listsFingerprints := false
	for _, volid := range codec.SplitAny(old, ",") {
		if list, found := strings.CutPrefix(volid, fingerprintsKey); found {
			listsFingerprints = true
			for i, fingerprint := range strings.Split(list, "+") {
				if i < len(swap.Old) && fingerprint != noFingerprint {
					swap.AddFingerprints(map[string]string{swap.Old[i]: fingerprint})
				}
			}
			continue
		}
		switch key, value, hasKey := strings.Cut(volid, "="); {
		case hasKey && strings.HasPrefix(key, addedPrefix):
			swap.SetAdded(key[len(addedPrefix):], value)
		case hasKey && strings.HasPrefix(key, newPrefix):
			swap.SetNew(key[len(newPrefix):], value)
		case hasKey && strings.HasPrefix(key, wasPrefix):
			if was, err := url.QueryUnescape(value); err == nil {
				swap.SetWas(key[len(wasPrefix):], was)
			}
		case key == strandedKey:
			swap.Stranded = append(swap.Stranded, value)
		case key == formerKey:
			swap.Former = append(swap.Former, value)
		case key == returnedWord:
			swap.Returned = true
		case key == marksWord:
			swap.Marks = true
		case hasKey && isSlot(key):
			swap.AddOriginal(key, value)
			swap.Old = append(swap.Old, value)
		default:
			swap.Old = append(swap.Old, volid)
		}
	}
	if !listsFingerprints {
		for _, volid := range swap.Old {
			swap.AddFingerprints(map[string]string{volid: NameOnly})
		}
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

// SetAdded records a disk that the reinstall has added.
func (s *Swap) SetAdded(slot, volid string) {
	if s.Added == nil {
		s.Added = map[string]string{}
	}
	s.Added[slot] = volid
}

// SetNew records a disk that has replaced another.
func (s *Swap) SetNew(slot, volid string) {
	if s.New == nil {
		s.New = map[string]string{}
	}
	s.New[slot] = volid
}

// SetWas records a value that a restore replaces.
func (s *Swap) SetWas(key, value string) {
	if s.Was == nil {
		s.Was = map[string]string{}
	}
	s.Was[key] = value
}

// AddFingerprints records the fingerprints of old volumes, by volume ID.
func (s *Swap) AddFingerprints(fingerprints map[string]string) {
	if s.Fingerprints == nil {
		s.Fingerprints = map[string]string{}
	}
	maps.Copy(s.Fingerprints, fingerprints)
}

// Fingerprint returns the stored form of what identifies a volume.
func Fingerprint(facts string) string { return fmt.Sprintf("%.6x", sha256.Sum256([]byte(facts))) }

// NameOnly has the place of the fingerprint of a volume that its name alone identifies. A record without a list of
// fingerprints has only such volumes.
const NameOnly = "name"

// SizeOnly returns what is recorded in the place of a fingerprint that could not be taken. It equals no fingerprint.
func SizeOnly(size codec.Size) string { return sizePrefix + strconv.FormatInt(int64(size), 10) }

// ParseSizeOnly reports whether a recorded value is no fingerprint, and returns its size, or 0.
func ParseSizeOnly(recorded string) (_ codec.Size, lacksFingerprint bool) {
	digits, found := strings.CutPrefix(recorded, sizePrefix)
	if !found {
		return 0, recorded == ""
	}
	size, _ := strconv.ParseInt(digits, 10, 64)
	return codec.Size(size), true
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
	fingerprints := make([]string, len(s.Old))
	for i, volid := range s.Old {
		fingerprints[i] = cmp.Or(s.Fingerprints[volid], noFingerprint)
	}
	old = append(old, fingerprintsKey+strings.Join(fingerprints, "+"))
	for _, slot := range slices.Sorted(maps.Keys(s.Added)) {
		old = append(old, addedPrefix+slot+"="+s.Added[slot])
	}
	for _, slot := range slices.Sorted(maps.Keys(s.New)) {
		old = append(old, newPrefix+slot+"="+s.New[slot])
	}
	for _, volid := range s.Old {
		if slices.Contains(s.Stranded, volid) {
			old = append(old, strandedKey+"="+volid)
		}
	}
	for _, former := range s.Former {
		old = append(old, formerKey+"="+former)
	}
	if s.Returned {
		old = append(old, returnedWord)
	}
	if s.Marks {
		old = append(old, marksWord)
	}
	for _, key := range slices.Sorted(maps.Keys(s.Was)) {
		old = append(old, wasPrefix+key+"="+url.QueryEscape(s.Was[key]))
	}
	return swapPrefix + source + ":" + strings.Join(old, ",")
}

// StagedSerial returns the serial number of a new disk that waits in a spare slot for its own.
func StagedSerial(slot string) string { return stagedPrefix + slot }

// ParseStagedSerial returns the slot that a disk with this serial number waits for.
func ParseStagedSerial(serial string) (slot string, ok bool) {
	return strings.CutPrefix(serial, stagedPrefix)
}
