package guests

import (
	"slices"

	"terraform-provider-proxmox/internal/engine/settings"
)

// CreationSlots lists the slots in which an unfinished guest gets volumes from its source or its
// configuration. Days may pass until an apply finishes the guest, and a disk in another slot is an operator's.
// The list is nil if no create has recorded it, as after an import. All volumes then count as the creation's.
type CreationSlots []string

// OrKnown replaces a missing list with the known slots of a guest that was configured before, as in an unfinished reinstall.
func (c CreationSlots) OrKnown(b settings.Bookkeeping) CreationSlots {
	if c == nil && b.WasConfigured {
		return append(CreationSlots{}, b.Known.Slots...)
	}
	return c
}

// With returns the list with more slots, unless it is nil.
func (c CreationSlots) With(slots []string) CreationSlots {
	if c == nil {
		return nil
	}
	all := append(slices.Clone(c), slots...)
	slices.Sort(all)
	return slices.Compact(all)
}

// Excludes reports whether the volume in a slot is attached, and known not to come from the creation.
func (c CreationSlots) Excludes(slot string) bool {
	return c != nil && !IsDetached(slot) && !slices.Contains(c, slot)
}
