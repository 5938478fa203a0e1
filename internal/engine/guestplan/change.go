package guestplan

import (
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/gueststate"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/forecast"
	"terraform-provider-proxmox/internal/tfbase/values"
)

// Change is what a plan knows about one guest: its Terraform configuration, state and planned values, the decisions for
// the apply, and the guest [Change.Before] and [Change.After] the apply. Its methods only answer questions, and do not
// modify the plan.
type Change struct {
	// Bookkeeping is the prior state's record of the settings that earlier applies have written, and of the volumes
	// that the provider knows as the guest's.
	settings.Bookkeeping

	Kind                *guests.Kind
	Config, State, Plan settings.Document
	Defaults            tfbase.Defaults
	// Client is the API client, or nil while the cluster cannot be queried. It also sees the objects that the run has
	// planned so far: see [proxmox.Client.Planned].
	Client *proxmox.Client
	// Data is what the provider shares with its resources, or nil while the cluster cannot be queried.
	Data *tfbase.ProviderData
	// Imported is set from the guest's import until its first update.
	Imported bool
	// isBuiltTemplate is set for a template that the provider is known to have created itself.
	isBuiltTemplate bool
	// Adopting is the uid for an imported guest that has no ownership marker yet, or "".
	Adopting string
	// Jobs are the replication jobs in PVE that this resource manages through its replication attribute.
	Jobs proxmox.KnownJobs
	// PendingCloudInit has the changes of earlier applies that the running guest has not read yet.
	PendingCloudInit guests.PendingCloudInit

	// Source is the template, container or backup that a new guest is copied from, and Inherited is the part of Source
	// that the guest keeps. Both are nil if the guest is not a copy, or if its source is unknown.
	Source, Inherited *guestconfig.Config
	// SourceError is the error from reading the backup that a new guest is restored from.
	SourceError error
	// Actual contains all settings of an existing guest, or the inherited settings of a new guest, as a Terraform
	// object with one attribute for each setting. It is nil if the settings were not read.
	Actual attr.Value

	// HasUndecidedSource is set if the configured template of an existing guest is unknown, and Config has the state's in
	// its place: see [Draft.PlanSource].
	HasUndecidedSource bool

	// Replaces lists the attributes that force replacement.
	Replaces path.Paths
	// Predecessor is the VMID of the replaced guest in the second plan of a replacement. Tainted is the VMID of the
	// tainted guest that the new guest replaces. In other plans, both are 0.
	Predecessor, Tainted int
	// FollowsDestroy is set if this apply has already destroyed the guest that the new guest replaces.
	FollowsDestroy bool
	// Backup is the configuration in the backup that a container is restored from in place. It is nil if an earlier run
	// has already created the container from it.
	Backup *guestconfig.Config
	// HasOldContainer is set if an unfinished rebuild has yet to destroy the old container.
	HasOldContainer bool
	// ResumesSetup is set if the update waits for the setup script of an unfinished container, and then shuts the
	// container down.
	ResumesSetup bool
	// HasHolder is set if an unfinished reinstall has left its holder: the temporary container that keeps the guest's
	// volumes.
	HasHolder bool
	// FetchedHolder is the holder container if the apply migrates it to the guest's node. Otherwise it is nil.
	FetchedHolder *proxmox.Guest
	// Held has the IDs of the guest's volumes that an unfinished reinstall has left in the temporary holder container,
	// by slot. They are moved back to the guest before it migrates.
	Held map[string]string
	// NewDisks has what a VM's reinstall puts into each slot: a volume or image to copy, or "" for an empty disk.
	NewDisks map[string]string
	// Swap describes what a VM's reinstall does with the old disks.
	Swap predict.Swap
	// Reinstall specifies whether the guest gets a new operating system. A reinstall that an earlier run has begun
	// counts too.
	Reinstall Reinstall
	// MayStopToMove is set if an unknown value decides whether the guest is stopped while its volumes move.
	MayStopToMove bool
	// StorageRefusal explains why the migration cannot move the volumes from a storage that the target node lacks. It
	// is "" if there is no such problem.
	StorageRefusal string
	// Targets are the nodes among which the apply chooses the target of the guest's migration, or nil.
	Targets []string
	// Decided has what the plan has decided so far for the apply. [Draft.record] completes it.
	Decided guests.Decision

	// Node is the node for which the checks run, or "" while the node is unknown.
	Node string
	// Scope names the objects on which the apply needs privileges, as far as they depend on the kind of guest. It is
	// set only for the checks of the cluster and the node.
	Scope privileges.Scope
	// Storages maps each storage on which the apply creates volumes to the attribute that names the storage. It is set
	// only for the checks of the cluster and the node.
	Storages map[string]path.Path

	// ignoredChecks is the provider's ignore_checks.
	ignoredChecks []forecast.Check
	// snapshotted has the name of the snapshot that refers to a container's volume, by volume ID: see
	// [guests.PrivateSnapshotted].
	snapshotted map[string]string
	// detached is the value of [guests.PrivateDetached].
	detached map[string]guests.Detached
	// leavesNodeToApply is set if the apply has to choose among several allowed nodes for a new guest, because the
	// default node is offline or may have the wrong architecture.
	leavesNodeToApply bool
	// finishes is set by [Draft.PlanUnfinished] if the update finishes the work of an earlier run.
	finishes bool
	// forcesUpdate is set if the plan has changes even if Plan equals State, for example because State was edited and
	// differs from the state that the CLI sent.
	forcesUpdate bool
	// changes caches the result of [Change.Changes] once all values are planned. Until then it is nil.
	changes *bool
	// changed caches the settings that [Change.EachChange] has last found, or is nil. The checks of a finished plan
	// share it.
	changed []changedSetting
	// ownership is the result of the last refresh's ownership check, for example that the guest is gone or has lost its
	// ownership marker.
	ownership string
	// states are the lasting conditions of the guest, such as a lock, that the last refresh found.
	states gueststate.States
	// pending has the pending volume changes that the last refresh found, and that the devices attribute does not show.
	pending guests.PendingVolumes
	// hotplugInputs has the settings that decide whether a change needs a restart: see [guests.PrivateHotplugInputs].
	// It is nil for a state that an earlier release has written.
	hotplugInputs map[string]string
	// read is the guest's configuration in PVE, or nil if the run has not read it.
	read *guestconfig.Config
	// reverts is what becomes of the settings and devices that are no longer configured. [Draft.PlanReverts] sets it.
	reverts Reverts
	// written has the attribute paths that the apply treats as written by an earlier apply. unchanged has the attribute
	// paths that the apply does not write.
	written, unchanged settings.Applied
	predictor          Predictor
	// backups caches the results of reading the guest's backup, by node. The copies of a Change share it.
	backups map[string]backupRead
	// prediction caches the guest before and after the apply. Copies of a Change share it as long as they have the same
	// inputs.
	prediction *prediction
}

// Reinstall is what the planner of a VM or container has decided about a reinstall.
type Reinstall struct {
	Happens predict.Fact
	// How describes the reinstall in whole sentences, for the plan's warning.
	How string
}

// copied returns a copy of the Change that can be modified without affecting the plan or its decisions.
func (c *Change) copied() *Change {
	other := *c
	other.changes, other.changed = new(c.Changes()), nil
	other.Config, other.State, other.Plan = c.Config.Clone(), c.State.Clone(), c.Plan.Clone()
	other.Decided, other.Replaces, other.Known.Slots = c.Decided.Clone(), slices.Clone(c.Replaces), slices.Clone(c.Known.Slots)
	return &other
}

// inherit sets the template, container or backup that a new guest is copied from, and works out what the guest
// inherits.
func (c *Change) inherit(source *guestconfig.Config) {
	source = c.Kind.AsCopied(c.Config, source)
	c.Source, c.Inherited, c.prediction = source, source, c.prediction.reset()
	if dropped := c.Kind.Dropped(c.Config, source.Current); len(dropped) > 0 {
		c.Inherited = new(*source)
		c.Inherited.Current = maps.Clone(source.Current)
		maps.DeleteFunc(c.Inherited.Current, func(key, _ string) bool { return slices.Contains(dropped, key) })
	}
	c.Actual, c.changed = c.Kind.AllSettings(guests.EffectiveValues(c.Inherited)), nil
}

// Device returns the guest's device in a slot, configured or not, in PVE's syntax, or "" if the
// slot is empty. A new guest has none.
func (c *Change) Device(slot string) string { return settings.TextOf(c.State.Devices()[slot]) }

// IsGone reports whether the guest no longer exists, but has left something in PVE that a destroy has to clean up.
func (c *Change) IsGone() bool { return c.State.Status() == guests.StatusGone }

// IsLost reports whether the last refresh found that the guest in the state no longer exists.
func (c *Change) IsLost() bool {
	return c.State.Exists() && (c.ownership == proxmox.Gone.String() || c.ownership == proxmox.Unmanaged.String())
}

// IsVMIDTaken reports whether the last refresh found that another guest has taken the VMID in the state.
func (c *Change) IsVMIDTaken() bool { return c.ownership == proxmox.Unmanaged.String() }

// Creates reports whether the plan creates a guest. The CLI plans a replacement twice: first with the state of the old
// guest, and then as a creation without a state.
func (c *Change) Creates() bool { return !c.State.Exists() }

// Changes reports whether the plan changes anything.
func (c *Change) Changes() bool {
	if c.changes != nil {
		return *c.changes
	}
	return c.Creates() || c.forcesUpdate || !c.Plan.Equal(c.State)
}

// Unfinished reports whether the guest exists but is not fully provisioned.
func (c *Change) Unfinished() bool { return c.State.Exists() && !c.State.Provisioned() }

// Differs reports whether any of the attributes is planned to change.
func (c *Change) Differs(names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool {
		return !values.Equal(c.Plan.Values[name], c.State.Values[name])
	})
}

// Elements iterates over the configured elements of a device map, sorted by slot. It skips an element that is entirely
// unknown.
func (c *Change) Elements(name string) func(yield func(string, map[string]attr.Value) bool) {
	devices := settings.Entries(c.Config.Values[name])
	return func(yield func(string, map[string]attr.Value) bool) {
		for _, slot := range slices.Sorted(maps.Keys(devices)) {
			if !devices[slot].IsUnknown() && !yield(slot, settings.Fields(devices[slot])) {
				return
			}
		}
	}
}
