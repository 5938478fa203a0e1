package runfacts

// GuestUpdate is what an existing guest will be after its update, as far as HA rules depend on it.
type GuestUpdate struct {
	// Node is "" if the apply chooses it.
	Node string
	Runs bool
	// Failback is nil unless ha.failback is configured, and Group is "" unless ha.group is.
	Failback *bool
	Group    string
}

var (
	// GuestUpdates has the updates that the run has planned, by VMID.
	GuestUpdates Map[int, GuestUpdate]
	// NewGuests has the VMIDs of the guests that the run creates or replaces, once they are known.
	NewGuests Set[int]
)
