package successor

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/rolling"
	"terraform-provider-proxmox/internal/runfacts"
)

// Candidate is a guest that may be an old guest's successor. The exported fields describe one that this run has
// provisioned or tried to, or a member that it has seen ready after an earlier run did not.
type Candidate struct {
	Guest

	Kind  *guests.Kind
	Group string
	// Unfinished is why it is not fully provisioned, or "". HasFailed is set if its apply ends with an error.
	Unfinished string
	HasFailed  bool
	// IsStopped is set if it is finished without having run. WasToRun is set if an earlier apply tried to run it.
	IsStopped, WasToRun bool
	// Namesakes is the number of managed guests that had its name when this run created it.
	Namesakes int
	// Check is nil unless it is a member whose checks have not run yet. It waits for them, and returns why they fail, or "".
	Check func(context.Context) string

	// isClaimed is set once a deposed guest counts it as its successor.
	isClaimed atomic.Bool
	// isRecorded is set if it comes from the old guest's private state.
	isRecorded bool
	// member is set if it comes from the list of a group, and isNamesake if it has or may have the old guest's name.
	member     *rolling.Peer
	isNamesake bool
}

// createdGuests has the candidates of a run, by VMID. One that was never created has a negative key.
type createdGuests struct {
	mu     sync.Mutex
	byVMID map[int]*Candidate
}

// RecordCreated tells the destroys of a run how the provisioning of a guest has ended.
func RecordCreated(facts *runfacts.Store, c *Candidate) {
	all := runfacts.Of[createdGuests](facts)
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.byVMID == nil {
		all.byVMID = map[int]*Candidate{}
	}
	all.byVMID[cmp.Or(c.VMID, -1-len(all.byVMID))] = c
}

// candidatesFor returns the guests of an old guest's kind, sorted by VMID. The old guest is no candidate from then on.
func (all *createdGuests) candidatesFor(o *oldGuest) (found []*Candidate) {
	all.mu.Lock()
	defer all.mu.Unlock()
	delete(all.byVMID, o.state.VMID())
	for _, vmid := range slices.Sorted(maps.Keys(all.byVMID)) {
		if c := all.byVMID[vmid]; c.Kind == o.kind {
			found = append(found, c)
		}
	}
	return found
}

// pair returns the candidates that count as the guest's successors: those with its name or that of a recorded successor,
// or else those in the group. Failing that, a deposed guest waits for all that may not be ready. But if it has no group, and
// can claim a finished guest without one, it does not wait for unchecked members, whose service may be installed later.
func (o *oldGuest) pair(candidates []*Candidate, group string) (successors []*Candidate, hasClaimed bool) {
	var byName, byGroup, unfinished, unchecked, ungrouped []*Candidate
	for _, c := range candidates {
		isInGroup := group != "" && c.Group == group
		switch {
		case !o.isDeposed && slices.ContainsFunc(o.recorded, func(recorded Guest) bool { return recorded.Name == c.Name }):
			byName = append(byName, c)
		case c.HasFailed: // The CLI skips a deposed guest's destroy if its successor fails. A removed guest may be in its way.
		case c.isNamesake, c.member == nil && c.Name == o.policy.Name:
			byName = append(byName, c)
		case isInGroup && (o.isDeposed || c.Namesakes == 0): // One with a namesake replaces that.
			byGroup = append(byGroup, c)
		case !o.isDeposed:
		case c.Unfinished != "", o.evadesChecks(c):
			unfinished = append(unfinished, c)
		case c.Check != nil:
			unchecked = append(unchecked, c)
		case c.Group == "":
			ungrouped = append(ungrouped, c)
		}
	}
	switch {
	case len(byName) > 0:
		return byName, false
	case len(byGroup) > 0:
		return byGroup, false
	case group == "" && claimOne(ungrouped):
		return unfinished, true
	}
	return slices.Concat(unfinished, unchecked), false
}

// claimOne claims a guest that no other deposed guest counts as its successor, and reports whether there was one.
func claimOne(ready []*Candidate) bool {
	return slices.ContainsFunc(ready, func(c *Candidate) bool { return !c.isClaimed.Swap(true) })
}
