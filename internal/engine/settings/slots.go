package settings

import (
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/schema/validator"

	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

// Slots are the keys of a map of devices.
type Slots struct {
	// Names are the slot prefixes, without numbers.
	Names guestconfig.Slots
	// Keys validates the keys of a map that is not keyed by numbered slots. It is nil for slots.
	Keys validator.String
	// Key is the prefix of the configuration keys, if it differs from the slots'.
	Key string
	// Holds reports whether a value is a device of this kind; nil accepts all.
	Holds func(value string) bool
	// MayBeEmpty is set for slots that are not devices. PVE does not store one that has no values.
	MayBeEmpty bool
}

// validator returns the validator for the map's keys.
func (s *Slots) validator() validator.String {
	if s.Keys != nil {
		return s.Keys
	}
	return validators.Slot(s.Names)
}

// Numbered returns the slots with one prefix, stored under configuration keys of the same name.
func Numbered(name string) *Slots { return &Slots{Names: guestconfig.Slots{name}} }

// KeyOf returns the configuration key of a slot.
func (s *Slots) KeyOf(slot string) string {
	if s.Key == "" {
		return slot
	}
	return s.Key + strings.TrimPrefix(slot, s.Names[0])
}

// SlotOf returns the slot for a configuration key, if it contains a device of this kind.
func (s *Slots) SlotOf(key, value string) (slot string, ok bool) {
	if s.Key != "" {
		number, ok := strings.CutPrefix(key, s.Key)
		key = s.Names[0] + number
		return key, ok && s.Names.Has(key)
	}
	return key, s.Names.Has(key) && (s.Holds == nil || s.Holds(value))
}

// Found lists the slots of this kind in a configuration, sorted.
func (s *Slots) Found(values map[string]string) []string {
	var found []string
	for key, value := range values {
		if slot, ok := s.SlotOf(key, value); ok {
			found = append(found, slot)
		}
	}
	slices.Sort(found)
	return found
}
