package guests

import (
	"slices"

	"terraform-provider-proxmox/internal/engine/settings"
)

// CreationSlots lists the slots in which an unfinished guest gets volumes from the template, container or backup that
// it is copied from, or from its Terraform configuration. Days may pass until an apply finishes the guest, so a disk in
// any other slot was added by an operator. The list is nil if no create has recorded it, as after an import. All
// volumes are then treated as coming from the creation.
type CreationSlots []string

// OrKnown returns c, or a substitute if c is nil although an earlier apply has configured the guest, as in an
// unfinished reinstall. The substitute is the list of slots whose volumes the state records as the guest's.
func (c CreationSlots) OrKnown(b settings.Bookkeeping) CreationSlots {
	if c == nil && b.WasConfigured {
		return append(CreationSlots{}, b.Known.Slots...)
	}
	return c
}

// With returns a copy of the list with more slots. A nil list stays nil.
func (c CreationSlots) With(slots []string) CreationSlots {
	if c == nil {
		return nil
	}
	all := append(slices.Clone(c), slots...)
	slices.Sort(all)
	return slices.Compact(all)
}

// Excludes reports whether the volume in a slot is attached, and is known not to come from the guest's creation.
func (c CreationSlots) Excludes(slot string) bool {
	return c != nil && !IsDetached(slot) && !slices.Contains(c, slot)
}
