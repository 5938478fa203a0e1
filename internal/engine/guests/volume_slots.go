package guests

import (
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/engine/settings"
)

// ConfiguredVolumes returns the slots in which a plan or a state has a volume.
func (k *Kind) ConfiguredVolumes(d settings.Document) (slots []string) {
	for _, g := range k.Table.Groups {
		switch configured := d.Values[g.Name]; {
		case g.Volume == nil, settings.IsNull(configured):
		case g.Slots == nil:
			slots = append(slots, g.Device)
		default:
			slots = slices.AppendSeq(slots, maps.Keys(settings.Entries(configured)))
		}
	}
	return slots
}

// FillsVolumeSlot reports whether a plan has a volume in a slot that is empty in the state.
func (k *Kind) FillsVolumeSlot(plan, state settings.Document) bool {
	devices := state.Devices()
	return slices.ContainsFunc(k.ConfiguredVolumes(plan), func(slot string) bool { return devices[slot] == nil })
}
