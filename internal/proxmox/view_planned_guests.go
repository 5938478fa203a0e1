package proxmox

import (
	"fmt"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/runfacts"
)

// PlannedGuest is a guest that this run creates, as far as its plan knows it.
type PlannedGuest struct {
	Kind     guestconfig.Kind
	Template bool
	Node     string
	// Pool is "" if the guest is in no pool, or if PoolUnknown is set.
	Pool        string
	PoolUnknown bool
	// Volumes are those whose storage is known, by slot.
	Volumes map[string]PlannedVolume
}

// PlannedVolume is a volume of a [PlannedGuest]. Format is "" if it is not known.
type PlannedVolume struct{ Storage, Format string }

// plannedGuests has the guests that this run creates, by VMID. The view's lock guards the inner maps.
var plannedGuests runfacts.Map[int, map[string]PlannedGuest]

// PlanGuest records a new guest for the plans of resources that refer to it. vmid is 0 if it is
// unknown until apply.
func (v *View) PlanGuest(vmid int, guest PlannedGuest) {
	alike, _ := plannedGuests.Claim(v.c.Facts, vmid, map[string]PlannedGuest{})
	v.mu.Lock()
	defer v.mu.Unlock()
	alike[fmt.Sprint(guest)] = guest // Guests that are alike are recorded once.
}

// PlannedGuests returns the guests that were recorded with a VMID: one for each node that the guest
// may be created on. For 0, it returns all whose VMID is unknown.
func (v *View) PlannedGuests(vmid int) []PlannedGuest {
	alike, _ := plannedGuests.Get(v.c.Facts, vmid)
	v.mu.Lock()
	defer v.mu.Unlock()
	return slices.Collect(maps.Values(alike))
}
