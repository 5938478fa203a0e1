package settings

import (
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/schema/validator"

	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

// Slots describes the keys of a map of devices, such as net0 and net1.
type Slots struct {
	// Names are the slot prefixes without numbers, such as "net".
	Names guestconfig.Slots
	// Keys validates the keys of a map that is not keyed by numbered slots. It is nil for numbered slots.
	Keys validator.String
	// Key is the prefix of the keys in the guest's PVE configuration, if it differs from the prefix of the slots in the
	// Terraform map.
	Key string
	// Holds reports whether the value of a PVE key is a device that belongs in this map; nil accepts all values.
	Holds func(value string) bool
	// MayBeEmpty is set if the map's entries are only groups of settings, not devices. PVE stores nothing for an entry
	// without values, so such an entry can be in the state without existing in PVE.
	MayBeEmpty bool
}

// validator returns the validator for the map's keys.
func (s *Slots) validator() validator.String {
	if s.Keys != nil {
		return s.Keys
	}
	return validators.Slot(s.Names)
}

// Numbered returns the [Slots] for a prefix such as "net": the map keys are net0, net1 and so on, and PVE uses the same
// keys.
func Numbered(name string) *Slots { return &Slots{Names: guestconfig.Slots{name}} }

// KeyOf returns the configuration key of a slot.
func (s *Slots) KeyOf(slot string) string {
	if s.Key == "" {
		return slot
	}
	return s.Key + strings.TrimPrefix(slot, s.Names[0])
}

// SlotOf returns the slot for a PVE configuration key, and whether the key contains a device that belongs in this
// map.
func (s *Slots) SlotOf(key, value string) (slot string, ok bool) {
	if s.Key != "" {
		number, ok := strings.CutPrefix(key, s.Key)
		key = s.Names[0] + number
		return key, ok && s.Names.Has(key)
	}
	return key, s.Names.Has(key) && (s.Holds == nil || s.Holds(value))
}

// Found returns the sorted slots of this map that a guest's configuration contains.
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
