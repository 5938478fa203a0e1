package proxmox

import (
	"fmt"
	"sync"

	"terraform-provider-proxmox/internal/runfacts"
)

// A run that changes the option next-id and replaces a guest may destroy the guest, change the option, and then find
// the new guest's VMID forbidden. The CLI plans the two in either order, so each plan records its part, and the later one fails.

// Recreation is a guest that the run destroys and creates again.
type Recreation struct {
	VMID int
	// The new guest gets one of the VMIDs from First to Last.
	First, Last int
}

// NextIDChange is what a run does to the option next-id.
type NextIDChange struct {
	Before, After NextID
	// HasUnknownBound is set if a bound of After is unknown until apply.
	HasUnknownBound bool
}

// whyMayForbid returns why the change may take a VMID from a recreation, or "". PVE tells which VMIDs were used before
// only once it forbids them, so any may be among them.
func (c NextIDChange) whyMayForbid(guest Recreation) string {
	first, last := c.Before.allowed()
	first, last = max(first, guest.First), min(last, guest.Last)
	lowest, highest := c.After.allowed()
	switch {
	case !bool(c.After.Enforce):
		return ""
	case c.HasUnknownBound:
		return "its bounds are unknown until apply"
	case first < lowest || last > highest:
		return fmt.Sprintf(onlyWithinBounds, lowest, highest)
	case c.After.forbidsReuse() && !c.Before.forbidsReuse():
		return onlyOnce
	}
	return ""
}

type plannedNextID struct {
	mu          sync.Mutex
	change      NextIDChange
	recreations []Recreation
}

// plannedNextIDs is shared by the clients of guests and templates.
var plannedNextIDs runfacts.Map[struct{}, *plannedNextID]

func (v *View) plannedNextID() *plannedNextID {
	planned, _ := plannedNextIDs.Claim(v.c.Facts, struct{}{}, &plannedNextID{})
	return planned
}

// PlanRecreation records a recreation, and returns why the planned change of next-id may forbid it, or "".
func (v *View) PlanRecreation(guest Recreation) (why string) {
	planned := v.plannedNextID()
	planned.mu.Lock()
	defer planned.mu.Unlock()
	planned.recreations = append(planned.recreations, guest)
	return planned.change.whyMayForbid(guest)
}

// PlanNextID records a change of next-id. It returns a guest whose planned recreation that may forbid, and the reason, or else "".
func (v *View) PlanNextID(change NextIDChange) (vmid int, why string) {
	planned := v.plannedNextID()
	planned.mu.Lock()
	defer planned.mu.Unlock()
	planned.change = change
	for _, guest := range planned.recreations {
		if why := change.whyMayForbid(guest); why != "" {
			return guest.VMID, why
		}
	}
	return 0, ""
}
