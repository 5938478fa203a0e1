package guests

import (
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// creationSlots lists the slots in which an unfinished guest gets volumes from its source or its
// configuration. Days may pass until an apply finishes the guest, and a disk in another slot is an operator's.
// The list is nil if no create has recorded it, as after an import. All volumes then count as the creation's.
type creationSlots []string

// with returns the list with more slots, unless it is nil.
func (c creationSlots) with(slots []string) creationSlots {
	if c == nil {
		return nil
	}
	all := append(slices.Clone(c), slots...)
	slices.Sort(all)
	return slices.Compact(all)
}

// excludes reports whether the volume in a slot is attached, and known not to come from the creation.
func (c creationSlots) excludes(slot string) bool {
	return c != nil && !isDetached(slot) && !slices.Contains(c, slot)
}

// ExpectVolumesOf records that the new guest gets the volumes of a template, container or backup.
func (a *Apply) ExpectVolumesOf(source *guestconfig.Config) {
	a.creationSlots = a.creationSlots.with(a.Kind.Attached(AllValues(source)))
}

// configuredVolumes returns the slots of the configured volumes.
func (a *Apply) configuredVolumes() (slots []string) {
	for _, g := range a.Kind.Table.Groups {
		switch configured := a.Managed.Values[g.Name]; {
		case g.Volume == nil, settings.IsNull(configured):
		case g.Slots == nil:
			slots = append(slots, g.Device)
		default:
			slots = slices.AppendSeq(slots, maps.Keys(settings.Entries(configured)))
		}
	}
	return slots
}

// createdVolumes returns the slots of those volumes of an unfinished guest that come from its creation.
func (a *Apply) createdVolumes(config *guestconfig.Config) []string {
	return slices.DeleteFunc(a.Kind.volumeSlots(AllValues(config)), a.creationSlots.excludes)
}
