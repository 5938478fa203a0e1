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
	// Names are those of the slots, before their numbers.
	Names guestconfig.Slots
	// Keys checks what is no numbered slot, where the map has other keys; nil is slots.
	Keys validator.String
	// Key is the name of the configuration keys where it is another one.
	Key string
	// Holds tells which values are such devices; nil is all.
	Holds func(value string) bool
	// MayBeEmpty slots are no devices: of one that says nothing PVE keeps nothing.
	MayBeEmpty bool
}

// validator checks the keys of the map.
func (s *Slots) validator() validator.String {
	if s.Keys != nil {
		return s.Keys
	}
	return validators.Slot(s.Names)
}

// Numbered are the slots of one name, under the keys that are called the same.
func Numbered(name string) *Slots { return &Slots{Names: guestconfig.Slots{name}} }

// KeyOf is the configuration key of a slot.
func (s *Slots) KeyOf(slot string) string {
	if s.Key == "" {
		return slot
	}
	return s.Key + strings.TrimPrefix(slot, s.Names[0])
}

// SlotOf is the slot whose device a configuration key holds, if it holds one.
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
