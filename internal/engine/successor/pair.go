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

// Candidate is a guest that may be the replacement of an old guest. The exported fields describe a guest that this run
// has provisioned or tried to provision, or a member of a rolling update group that was not ready in an earlier run,
// and is ready now.
type Candidate struct {
	Guest

	Kind  *guests.Kind
	Group string
	// Unfinished is the reason why the guest is not fully provisioned, or "".
	Unfinished string
	// HasFailed is set if the guest's apply ends with an error.
	HasFailed bool
	// IsStopped is set if the guest is fully provisioned without having run. WasToRun is set if an earlier apply tried
	// to start the guest.
	IsStopped, WasToRun bool
	// Namesakes is the number of managed guests that had this guest's name when this run created it.
	Namesakes int
	// Check waits for the guest's readiness checks, and returns why they fail, or "". It is nil unless the guest is a
	// group member whose checks have not run yet.
	Check func(context.Context) string

	// isClaimed is set once a deposed guest counts this candidate as its replacement guest.
	isClaimed atomic.Bool
	// isRecorded is set if the candidate comes from the old guest's private state.
	isRecorded bool
	// member is set if the candidate comes from the member list of a group. isNamesake is set if that member has the
	// old guest's name, or may have it.
	member     *rolling.Peer
	isNamesake bool
}

// createdGuests has the candidates that a run has provisioned, by VMID. A guest whose creation failed before it got a
// VMID has a negative key.
type createdGuests struct {
	mu     sync.Mutex
	byVMID map[int]*Candidate
}

// RecordCreated records how the provisioning of a guest has ended, for the destroys of the same run.
func RecordCreated(facts *runfacts.Store, c *Candidate) {
	all := runfacts.Of[createdGuests](facts)
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.byVMID == nil {
		all.byVMID = map[int]*Candidate{}
	}
	all.byVMID[cmp.Or(c.VMID, -1-len(all.byVMID))] = c
}

// candidatesFor returns the run's candidates of the same kind as an old guest, sorted by VMID. It also removes the old
// guest itself from the candidates.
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

// pair returns the candidates that count as the old guest's replacement. These are the candidates with the name of the
// old guest or of a recorded replacement guest, or else the candidates in the rolling update group. If there are none,
// a deposed guest waits for all candidates that may not be ready. There is one exception: a deposed guest without a
// group may take a fully provisioned guest without a group as its replacement, which hasClaimed reports. It then does
// not wait for unchecked group members, whose service may be installed later.
func (o *oldGuest) pair(candidates []*Candidate, group string) (successors []*Candidate, hasClaimed bool) {
	var byName, byGroup, unfinished, unchecked, ungrouped []*Candidate
	for _, c := range candidates {
		isInGroup := group != "" && c.Group == group
		switch {
		case !o.isDeposed && slices.ContainsFunc(o.recorded, func(recorded Guest) bool { return recorded.Name == c.Name }):
			byName = append(byName, c)
		case c.HasFailed:
			// A failed candidate is not a deposed guest's replacement, or the CLI would have skipped this destroy. And
			// a guest that was removed from the Terraform configuration may itself have caused the failure, by being in
			// the candidate's way.
		case c.isNamesake, c.member == nil && c.Name == o.policy.Name:
			byName = append(byName, c)
		case isInGroup && (o.isDeposed || c.Namesakes == 0): // A candidate named like another guest replaces that one.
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

// claimOne claims a candidate that no other deposed guest counts as its replacement guest, and reports whether it has
// found one.
func claimOne(ready []*Candidate) bool {
	return slices.ContainsFunc(ready, func(c *Candidate) bool { return !c.isClaimed.Swap(true) })
}
