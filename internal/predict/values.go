package predict

import (
	"iter"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Values is a guest's configuration, as far as it is known.
type Values struct {
	byKey map[string]Value
	// isOpen reports whether a key that byKey lacks is unknown. It is nil if none is.
	isOpen func(key string) bool
	// opened are the slots that are unknown for another reason: see [Values.Open].
	opened guestconfig.Slots
	// written are the keys that were passed to [Values.Write].
	written []string
}

// ValuesOf returns a configuration that is fully known.
func ValuesOf(texts map[string]string) Values {
	values := Values{byKey: make(map[string]Value, len(texts))}
	for key, text := range texts {
		values.byKey[key] = Value{Text: text}
	}
	return values
}

// OpenValues returns a configuration in which the selected keys are unknown, and the others are not set.
func OpenValues(isOpen func(key string) bool) Values {
	return Values{byKey: map[string]Value{}, isOpen: isOpen}
}

// Get returns the value of a key.
func (v Values) Get(key string) Value {
	value, isListed := v.byKey[key]
	if !isListed && v.lacksKnowledgeOf(key) {
		return Unknown
	}
	return value
}

func (v Values) lacksKnowledgeOf(key string) bool {
	return v.opened.Has(key) || (v.isOpen != nil && v.isOpen(key))
}

// Set changes the value of a key. The zero value removes it.
func (v Values) Set(key string, value Value) { v.byKey[key] = value }

// Write is [Values.Set] for a value that the apply may write. It counts as a change even if it looks like the old
// value, because two unknown values may differ.
func (v *Values) Write(key string, value Value) {
	v.Set(key, value)
	v.written = append(v.written, key)
}

// All visits the keys that are set, and those that a change may have set, in no order.
func (v Values) All() iter.Seq2[string, Value] {
	return func(yield func(string, Value) bool) {
		for key, value := range v.byKey {
			if value.Exists() != No && !yield(key, value) {
				return
			}
		}
	}
}

// Keys returns those of [Values.All] that are among some slots, sorted.
func (v Values) Keys(slots guestconfig.Slots) []string {
	var keys []string
	for key := range v.All() {
		if slots.Has(key) {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}

// KnowsSlots reports whether it is known which of some slots are filled.
func (v Values) KnowsSlots(slots guestconfig.Slots) bool {
	isOpen := func(name string) bool { return v.lacksKnowledgeOf(name + "0") }
	return !slices.ContainsFunc(slots, isOpen) && !slices.ContainsFunc(v.Keys(slots), func(key string) bool { return v.Get(key).Exists() == Maybe })
}

// hasVolume reports whether one of the slots that isSlot selects is known to have a volume.
func (v Values) hasVolume(volid string, isSlot func(key string) bool) bool {
	for key, value := range v.All() {
		if isSlot(key) && value.Volume() == volid {
			return true
		}
	}
	return false
}

// Texts returns the known text of each key that is set.
func (v Values) Texts() map[string]string {
	texts := make(map[string]string, len(v.byKey))
	for key, value := range v.byKey {
		if value.Text != "" {
			texts[key] = value.Text
		}
	}
	return texts
}

// Clone returns a copy that can be changed.
func (v Values) Clone() Values {
	v.byKey, v.written = maps.Clone(v.byKey), nil
	return v
}

// Open makes the slots unknown that are empty, because a change may fill any of them.
func (v *Values) Open(slots guestconfig.Slots) {
	maps.DeleteFunc(v.byKey, func(key string, value Value) bool { return slots.Has(key) && value.Exists() == No })
	v.opened = slices.Concat(v.opened, slots)
}

// Changed returns the sorted keys that are not as in an earlier configuration, or may not be.
func (v Values) Changed(before Values) []string {
	return slices.DeleteFunc(v.keysWith(before), func(key string) bool { return v.Get(key).IsSame(before.Get(key)) })
}

// keysWith returns the sorted keys that either of two configurations lists.
func (v Values) keysWith(other Values) []string {
	keys := slices.AppendSeq(slices.Collect(maps.Keys(v.byKey)), maps.Keys(other.byKey))
	slices.Sort(keys)
	return slices.Compact(keys)
}

// or returns what is known of a configuration that is one of two.
func (v Values) or(other Values) Values {
	merged := v.Clone()
	for _, key := range v.keysWith(other) {
		merged.Set(key, v.Get(key).or(other.Get(key)))
	}
	merged.opened = slices.Concat(v.opened, other.opened)
	return merged
}
