package run

import (
	"slices"

	"terraform-provider-proxmox/internal/failover"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Guest is what a run does with the guest that has one VMID. The new guests whose VMID is unknown share the
// record of VMID 0. What its fields point to must not be modified.
type Guest struct {
	// Fate has IsKept, IsDestroyed, Outlook and IsApplied.
	Fate
	// IsNew is set if the run creates a guest with the VMID.
	IsNew bool
	// IsReplaced is set once a plan has found that a new guest replaces it or wants its VMID, and in an apply once its destroy has begun.
	IsReplaced bool
	// IsRemoved is set for a VM that is destroyed without a replacement.
	IsRemoved bool
	// IsChanged is set if the run creates or changes a VM or runs a command in it, and MayBeReinstalled if it may reinstall it.
	IsChanged, MayBeReinstalled bool
	// InState is the guest as its state shows it, or nil if no refresh or plan has had that state.
	InState *ManagedGuest
	// WasUp is set if the guest's state shows it running or paused, unless the guest is gone.
	WasUp bool
	// LacksHA is set if the run has planned the guest without the ha attribute.
	LacksHA bool
	// Update is nil unless the run updates the guest in place.
	Update *Update
	// Created has a new guest on each node on which it may be created.
	Created []Layout
	// ChangedVolumes is nil unless an update changes the slots, storages or formats of the guest's volumes.
	ChangedVolumes *Layout
	// Failover is nil unless the run creates or changes an HA guest that wants the warnings about its failover.
	Failover  *failover.Guest
	Template  Template
	Filtering Filtering
	// MayBeTainted is set from the guest's refresh until a plan gets its state, which that of a tainted guest never does.
	MayBeTainted bool
	// IsTreatedAsTainted is set once the plan of a new guest has taken it for its tainted predecessor.
	IsTreatedAsTainted bool

	// managed is kept until a plan checks the guest's destroy, because the CLI does not send the old guest when it plans
	// the new one. forTemplates is set if it belongs to the template range.
	managed      *ManagedGuest
	forTemplates bool
}

// Name identifies a guest for the old guest that is kept until it is ready. A VMID would not do, because a new guest may
// have none, and a replaced one gets another.
type Name struct {
	Kind          guestconfig.Kind
	OnlyTemplates bool
	Name          string
}

// Named is what the latest plan of a guest with a [Name] has shown.
type Named struct {
	// VMID and UID are those of its state, and empty for a new guest. WaitFor is the planned wait_for.
	VMID         int
	UID, WaitFor string
	// IsCreated is set if any plan creates or replaces a guest with the name.
	IsCreated bool
}

// LosesSystem reports whether the run may replace or reinstall a VM.
func (g Guest) LosesSystem() bool { return g.MayBeReinstalled || g.IsReplaced }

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

// Update is what an existing guest will be after its update.
type Update struct {
	// Node is "" if the apply chooses it. The guest migrates if the client's view has it on another one.
	Node string
	Runs bool
	// Stops is set if the update shuts the guest down, and leaves it stopped.
	Stops bool
	// IsReconfigured is set if the guest's configuration in PVE or its system changes, and not only the provider's settings.
	IsReconfigured bool
	// WritesMarker is set if the guest lacks its ownership marker, and gets it.
	WritesMarker bool
	// Failback is nil unless ha.failback is configured, and Group is "" unless ha.group is.
	Failback *bool
	Group    string
}

// Layout is where a guest and its volumes will be, as far as its plan knows it.
type Layout struct {
	Kind     guestconfig.Kind
	Template bool
	Node     string
	// Pool is "" if the guest is in no pool, or if PoolUnknown is set.
	Pool        string
	PoolUnknown bool
	// Volumes are those whose storage is known, by slot.
	Volumes map[string]PlannedVolume
}

// PlannedVolume is a volume of a [Layout]. Format is "" if it is not known.
type PlannedVolume struct{ Storage, Format string }

// ManagedGuest is a guest in the state of this run, with what decides whether it can be destroyed.
type ManagedGuest struct {
	proxmox.Guest

	Name string
	// EarlierUIDs is earlier_uids.
	EarlierUIDs []string
	// IsUp is set if the guest's state shows it running or paused.
	IsUp bool
	// Purge is on_destroy.purge, and RestoresMarker is restore_marker.
	Purge, RestoresMarker bool
	// Known has the volumes that are destroyed with the guest, and Proven the IDs of the unused disks among them, once
	// they are checked. AnyDisks is set if all others may be destroyed too.
	Known    proxmox.KnownVolumes
	Proven   []string
	AnyDisks bool
	// HA and Replicas are the HA resource and the replication targets that its resource manages.
	HA       bool
	Replicas []string
	// Adopting is set from its move or import until its marker is written, and Unfinished until Known
	// has the volumes from its creation.
	Adopting, Unfinished bool
	// CreationSlots lists the slots in which an unfinished guest gets volumes. It is nil if they are not recorded.
	CreationSlots []string
}

// IsBackedUpIn reports whether the configuration in a backup is this guest's: by its marker, or by its fallback identity
// if the backup is from before the guest was adopted.
func (g ManagedGuest) IsBackedUpIn(backup *guestconfig.Config) bool {
	config := *backup
	config.VMID = g.VMID
	if marker, isMarked := config.Marker(); isMarked {
		return marker.UID == g.UID || slices.Contains(g.EarlierUIDs, marker.UID)
	}
	return proxmox.OwnershipOf(g.Guest, &config) == proxmox.Damaged
}
