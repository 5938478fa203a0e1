package runfacts

import "sync"

// Guest is what the plans of a run have told of the guest with one VMID.
type Guest struct {
	// IsNew is set if the run creates a guest with the VMID, and IsReplaced if it replaces or destroys one.
	IsNew, IsReplaced bool
	// IsChanged is set if it creates or changes a VM or runs a command in it, and MayBeReinstalled if it may reinstall it.
	IsChanged, MayBeReinstalled bool
	// Update is nil unless the run updates the guest in place.
	Update *GuestUpdate
	// Template is what the clones of a template need to know.
	Template Template
}

// Template is what a run does with a template.
type Template struct {
	// IsExpected is set if the run creates it as a container template.
	IsExpected bool
	// AwaitsChange is set until its planned creation or change is applied. Node is then its planned node, or "" if
	// that is unknown.
	AwaitsChange bool
	Node         string
	// IsDestroyed is set if the run destroys or replaces it, and HasSuccessor if by one with another VMID.
	IsDestroyed, HasSuccessor bool
}

// GuestUpdate is what an existing guest will be after its update, as far as HA rules depend on it.
type GuestUpdate struct {
	// Node is "" if the apply chooses it.
	Node string
	Runs bool
	// Failback is nil unless ha.failback is configured, and Group is "" unless ha.group is.
	Failback *bool
	Group    string
}

// guests has the one fact about each guest.
var guests Map[int, *lockedGuest]

type lockedGuest struct {
	mu    sync.Mutex
	guest Guest
}

// Guest returns what is known of a VMID, which is the zero value if no plan has mentioned it.
func (s *Store) Guest(vmid int) (guest Guest) {
	if found, exists := guests.Get(s, vmid); exists {
		found.mu.Lock()
		defer found.mu.Unlock()
		guest = found.guest
	}
	return guest
}

// UpdateGuest changes what is known of a VMID, and returns what was known before.
func (s *Store) UpdateGuest(vmid int, update func(*Guest)) (before Guest) {
	found, _ := guests.Claim(s, vmid, &lockedGuest{})
	found.mu.Lock()
	defer found.mu.Unlock()
	before = found.guest
	update(&found.guest)
	return before
}
