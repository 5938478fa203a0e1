package proxmox

import (
	"maps"
	"slices"
	"sync"

	"terraform-provider-proxmox/internal/proxmox/vmids"
	"terraform-provider-proxmox/internal/runfacts"
)

// A run that changes the option next-id and replaces a guest may destroy the guest, change the option, and then find
// the VMID forbidden. The CLI plans the two in either order, so each plan records its part, and the later one fails.

// Recreation is a guest that the run destroys and creates again.
type Recreation struct {
	VMID int
	// From is the range from which the new guest gets its VMID. It is not configured if the guest keeps its VMID.
	From vmids.Range
}

type nextIDChange struct {
	mu          sync.Mutex
	planned     NextID
	recreations map[int]Recreation
}

// nextIDChanges is shared by the clients of guests and templates.
var nextIDChanges runfacts.Map[struct{}, *nextIDChange]

func (v *View) nextIDChange() *nextIDChange {
	change, _ := nextIDChanges.Claim(v.c.Facts, struct{}{}, &nextIDChange{recreations: map[int]Recreation{}})
	return change
}

// PlanRecreation records a recreation, and returns why the planned next-id forbids it, or "".
func (v *View) PlanRecreation(guest Recreation) (why string) {
	change := v.nextIDChange()
	change.mu.Lock()
	defer change.mu.Unlock()
	change.recreations[guest.VMID] = guest
	return change.planned.whyForbids(guest)
}

// PlanNextID records the option that the run sets. It returns the lowest VMID whose planned recreation the option
// forbids and the reason, or else "".
func (v *View) PlanNextID(option NextID) (vmid int, why string) {
	change := v.nextIDChange()
	change.mu.Lock()
	defer change.mu.Unlock()
	change.planned = option
	for _, vmid := range slices.Sorted(maps.Keys(change.recreations)) {
		if why := option.whyForbids(change.recreations[vmid]); why != "" {
			return vmid, why
		}
	}
	return 0, ""
}
