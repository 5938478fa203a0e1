package guests

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// These values pass in private state from one step of a replacement to the next.
const (
	// PlannedPredecessor passes the guest's VMID from the first plan of a replacement, which has the
	// state, to the second, which has only the first one's private state.
	PlannedPredecessor tfbase.PlanField[int] = "predecessor"
	// PlannedSuccessor passes the new guest's configured VMID, or 0, to the destroy of the old one, which
	// gets the private state of the new guest's plan.
	PlannedSuccessor tfbase.PlanField[int] = "successor"
	// PlannedNeeds passes the nodes, source and storages that the new guest needs to the destroy of the old guest, in
	// the same way as PlannedSuccessor.
	PlannedNeeds tfbase.PlanField[Needs] = "needs"
	// PlannedRemoval is written by the plan that destroys a guest which was removed from the Terraform configuration,
	// and is read by the apply. It has the names of the new guests that an earlier run has recorded as this guest's
	// replacements, and that the same apply creates.
	PlannedRemoval tfbase.PlanField[[]string] = "removed"
	// PrivateInDestroy is set by the refresh of a `terraform destroy`, and dropped by any other refresh. The destroy of
	// a deposed guest reads it: the CLI plans that destroy again during the apply, and nothing else in a saved plan
	// reaches it.
	PrivateInDestroy tfbase.PrivateKey[bool] = "in_destroy"
)

// Needs is what the creation of a guest depends on, as far as its plan knows.
type Needs struct {
	// Identity distinguishes the new guest from the other guests that the same apply creates.
	Identity NewGuest
	// Nodes are the nodes on which the apply may create the guest.
	Nodes []string
	// Source is the VMID of the template or container that the new guest is cloned from, or 0.
	Source int
	// SourceNode is the node of Source if the new guest's planned node is derived from it, or "".
	SourceNode string
	// Storages are the storages that the new guest needs on its node, except those that the run creates or changes.
	Storages []StorageNeed
	// OSTemplate is the volume ID of a container's template, or "" if it has none or the run downloads it.
	OSTemplate string
	// Images, Bridges and Pool are what a replacement imports, is connected to and joins. They have only what the plan
	// has found, and the run does not change.
	Images, Bridges []string
	Pool            string
}

// StorageNeed is a storage, with the content type that a new guest needs of it.
type StorageNeed struct{ Name, Content string }

// Managed returns what a destroy and its plan need from a guest's state.
func (k *Kind) Managed(ctx context.Context, state settings.Document, private tfbase.PrivateReader, diags *diag.Diagnostics) run.ManagedGuest {
	b := settings.BookkeepingIn(state)
	return run.ManagedGuest{
		Guest: k.GuestOf(ctx, state, private, diags), Name: state.Text(k.NameAttribute), Purge: OnDestroy(state, "purge"),
		RestoresMarker: RestoresMarker(state), EarlierUIDs: state.List(guestschema.EarlierUIDsName),
		IsUp:  WasSeenUp(state),
		Known: b.Known, AnyDisks: DestroysUnknownDisks(state), HA: !settings.IsNull(state.Values[guestschema.HA.Name]), Replicas: ReplicaTargets(state),
		Adopting: IsAdopting(state), Unfinished: !KnowsVolumes(ctx, state, private, diags),
		CreationSlots: PrivateCreationSlots.Get(ctx, private, diags).OrKnown(b).With(k.ConfiguredVolumes(state)),
	}
}

// RestoresMarker reports whether a state allows an update or a destroy to write a lost ownership marker again.
func RestoresMarker(state settings.Document) bool {
	return settings.IsTrue(state.Values["restore_marker"]) && !IsAdopting(state)
}

// RecordRefreshed records a refreshed guest for the later plans of the run. For a tainted guest, the refresh is the
// only time that the CLI passes its state to the provider before the destroy.
func (r *Resource) RecordRefreshed(ctx context.Context, state settings.Document, private PrivateState, diags *diag.Diagnostics) {
	PrivateInDestroy.SetOrDrop(ctx, private, r.Data.Command.Destroys, diags)
	r.Data.Run().RecordRefreshed(r.Kind.Managed(ctx, state, private, diags), r.Data.ForTemplates)
}
