package guestapply

import (
	"context"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/placement"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase"
)

// Job is the plan that an apply carries out, and the means to do so. It lacks the Terraform configuration, because the
// configuration that the CLI sends with an apply may differ from the one that was planned.
//
// Steps read the job. They only fill in planned values that are unknown, such as the node, and the status of a VM that
// they have resumed. [Job.DropReverts] is the one change of the decision, and [Job.followDisks] that of the state.
type Job struct {
	Plan, State settings.Document
	// Managed contains the planned values of the attributes that the Terraform configuration sets, and its write-only
	// values.
	Managed settings.Document
	// Decided is the plan's decision. Its volumes have the names that the plan saw: see the field Deletes of [Volumes].
	Decided guests.Decision
	// Applied and WasConfigured are what the prior state records about earlier applies: see [settings.Bookkeeping].
	Applied       settings.Applied
	WasConfigured bool

	Kind     *guests.Kind
	Client   *proxmox.Client
	Defaults tfbase.Defaults
	// IgnoresRoom is set if ignore_checks overrules the checks of storages.
	IgnoresRoom bool
	Diags       *diag.Diagnostics
	// Private writes the private state.
	Private tfbase.PrivateWriter

	// stored is the state as the CLI has sent it. State differs from it by the moves of disks in moved: the planned ones, or
	// after a failure those that are in effect.
	stored settings.Document
	moved  guests.SlotMoves
	// action names the operation in error messages.
	action string
	// facts is the in-memory store that all resources of this Terraform run share.
	facts *runfacts.Store
}

// IsAsCopied reports whether no earlier apply has configured the guest: see [settings.Bookkeeping.IsAsCopied].
func (j *Job) IsAsCopied() bool { return !j.WasConfigured }

// DropReverts keeps the apply from reverting the given settings, and the devices that are not configured, because a
// reinstall has taken them from another image.
func (j *Job) DropReverts(paths ...path.Path) {
	j.Decided.Baseline.Unlisted = nil
	for _, at := range paths {
		delete(j.Decided.Removed, at.String())
	}
}

// loadState sets the prior state, with the disks in their planned slots.
func (j *Job) loadState(stored settings.Document) {
	stored.Defaulted = j.Decided.WasDefaulted
	j.stored, j.moved = stored, j.Decided.SlotMoves
	j.State = j.Kind.MovedState(j.moved, stored)
}

// followDisks puts the prior state's disks into the slots that they have in the values of a VM whose update has failed.
// sent are the last moves that the update has sent, which may be those of its rollback.
func (j *Job) followDisks(sent guests.SlotMoves, values map[string]string) {
	moves := j.Kind.UnsavedMoves(j.Decided.SlotMoves.With(sent), j.stored, values)
	if len(moves)+len(j.moved) > 0 {
		j.moved, j.State = moves, j.Kind.FollowedState(moves, j.stored)
		j.Applied = settings.BookkeepingIn(j.State).Applied
	}
}

// fillIn gives a planned attribute its value, which the plan did not know.
func (j *Job) fillIn(name string, value attr.Value) { j.Plan.Values[name] = value }

// onlyAllowsNodes reports whether the update changes nothing but allowed_nodes, while the guest's node is offline. Such
// an update must not fail, because the HA rule that lets the guest start on another node is updated after the guest.
func (j *Job) onlyAllowsNodes(ctx context.Context) bool {
	const name = "allowed_nodes"
	rest := j.Plan.Clone()
	if rest.Values[name] = j.State.Values[name]; j.Plan.Values[name] == nil || j.Plan.Values[name].Equal(j.State.Values[name]) || !rest.Object().Equal(j.State.Object()) {
		return false
	}
	nodes, _ := j.Client.View.Nodes(ctx) // After an error, the update goes on and reports the error itself.
	return slices.ContainsFunc(nodes, func(node proxmox.Node) bool { return node.Node == j.State.Node() && !node.Online() })
}

// changesOnly reports whether the apply writes only the values that the plan changes. A guest that is being created
// gets all configured values.
func (j *Job) changesOnly() bool { return j.State.Provisioned() }

// LeavesAttribute is like [Config.Leaves] for all values in a top-level attribute.
func (j *Job) LeavesAttribute(name string) bool {
	return j.changesOnly() && j.Plan.Values[name].Equal(j.State.Values[name])
}

// isReinstalled reports whether an attribute path belongs to the volumes of a guest that is reinstalled. The new
// volumes get all of their configured values.
func (j *Job) isReinstalled(at string) bool {
	return j.Decided.Rebuild.Runs() && slices.ContainsFunc(j.Kind.Table.Groups, func(g *settings.Group) bool {
		isInGroup := at == g.Name || strings.HasPrefix(at, g.Name+".") || strings.HasPrefix(at, g.Name+"[")
		return g.Volume != nil && isInGroup
	})
}

// plannedChange returns the configured value of a device's attribute if the plan changes it, and otherwise nil.
func (j *Job) plannedChange(slot, name string) attr.Value {
	value := settings.Fields(j.Kind.DeviceIn(j.Managed, slot))[name]
	if !settings.IsKnown(value) {
		return nil
	}
	keepsVolume := j.changesOnly() && j.Decided.TakenBack[slot] == ""
	if keepsVolume && settings.IsSame(value, settings.Fields(j.Kind.DeviceIn(j.State, slot))[name]) {
		return nil
	}
	return value
}

// givesUp reports whether the update removes the volume in a slot: an earlier apply has written the device, and the
// Terraform configuration no longer has it.
func (j *Job) givesUp(slot string) bool {
	return !slices.Contains(j.Decided.Baseline.Staying, slot) && slices.ContainsFunc(j.Kind.Table.Groups, func(g *settings.Group) bool {
		isVolumeSlot := g.Volume != nil && g.Has(slot)
		return isVolumeSlot && j.Applied.Has(g.PathOf(slot)) && !j.Decided.Applied.Has(g.PathOf(slot))
	})
}

// Pool returns the pool that a new guest is created in, or "".
func (j *Job) Pool() string { return guests.PoolOf(j.Plan, j.Defaults) }

// placements returns the record of where all new guests of the run are placed.
func (j *Job) placements() *placement.Run { return runfacts.Of[placement.Run](j.facts) }

// DescriptionFrom returns the description for a guest that is cloned or restored from a template, container or backup.
// That is the description in the Terraform configuration, or else the original's description without its ownership
// marker.
func (j *Job) DescriptionFrom(source *guestconfig.Config) string {
	if settings.IsNull(j.Managed.Values["description"]) {
		return records.SplitDescription(source.Description())
	}
	return j.Plan.Text("description")
}

// Progress returns a function that forwards task log lines to Terraform's log.
func (j *Job) Progress(ctx context.Context) func(string) { return progress(ctx) }

// progress returns a function that forwards task log lines to Terraform's log.
func progress(ctx context.Context) func(string) {
	return func(line string) { tfbase.LogInfo(ctx, line) }
}
