package successor

import (
	"cmp"
	"context"
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/runfacts"
)

// guestName is how a kept guest finds its successor, also if the successor has been replaced.
type guestName struct {
	kind *guests.Kind
	name string
}

var (
	// plannedGuests has the guests that the run has planned, with the identity of their state.
	plannedGuests runfacts.Map[guestName, Guest]
	// plannedCreates has the guests that the run creates.
	plannedCreates runfacts.Set[guestName]
	// givenUp maps a deleted successor to its kept guest, if no plan had created it again when that guest's destroy was planned.
	givenUp runfacts.Map[guestName, string]
)

// RecordPlan tells [PlanRemoval] what the run does with a guest, and rejects a plan in which that comes too late.
func RecordPlan(facts *runfacts.Store, kind *guests.Kind, plan, state settings.Document, isReplaced bool, diags *diag.Diagnostics) {
	guest := guestName{kind, plan.Text(kind.NameAttribute)}
	if !state.Exists() || isReplaced {
		plannedCreates.Add(facts, guest)
	}
	if kept, isLate := givenUp.Get(facts, guest); isLate && !state.Exists() {
		diags.AddError("Cannot destroy "+kept+": its successor has to be created first",
			fmt.Sprintf("The old guest is kept until the new %s %q is ready. The new guest was deleted, and Terraform planned the old guest's destroy before it planned to create the new guest again, so the destroy would not wait for it. "+
				"Create the new guest with `terraform apply -target=<address of the new guest>`, and then apply again.", kind, guest.name))
	}
	plannedGuests.Put(facts, guest, Guest{VMID: state.VMID(), UID: state.UID(), WaitFor: plan.WaitFor()})
}

// asPlanned returns a recorded successor with what the plan of a guest with its name shows, and whether there is such a plan.
func asPlanned(ctx context.Context, r *guests.Resource, recorded Guest) (_ Guest, isPlanned bool) {
	var planned Guest
	r.Data.Run().Await(ctx, func() bool {
		planned, isPlanned = plannedGuests.Get(r.Data.Facts, guestName{r.Kind, recorded.Name})
		return isPlanned
	})
	recorded.WaitFor = cmp.Or(planned.WaitFor, recorded.WaitFor)
	if wasCreatedSince := planned.VMID != 0 && (recorded.VMID == 0 || isDeleted(ctx, r, recorded)); wasCreatedSince && recorded.Name != "" {
		recorded.VMID, recorded.UID, recorded.IsUnchecked = planned.VMID, planned.UID, true
	}
	return recorded, isPlanned
}

// isDeleted reports whether a successor has been created, and is certainly gone.
func isDeleted(ctx context.Context, r *guests.Resource, successor Guest) bool {
	if successor.VMID == 0 {
		return false
	}
	found, err := r.Data.Client.Inspect(ctx, proxmox.Guest{Kind: r.Kind.Kind, VMID: successor.VMID, UID: successor.UID})
	return err == nil && found.Ownership.Lost()
}

// PlanRemoval tells the destroy of a guest that has left the configuration what becomes of the successors that an earlier
// apply has recorded, and warns of those that stay.
func PlanRemoval(ctx context.Context, r *guests.Resource, state settings.Document, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	diags := &resp.Diagnostics
	if r.Data.Command.Destroys || guests.PrivateInDestroy.Get(ctx, req.Private, diags) {
		return
	}
	var successors []Guest
	created := []string{}
	for _, recorded := range privateSuccessors.Get(ctx, req.Private, diags) {
		successor, isPlanned := asPlanned(ctx, r, recorded)
		if !isPlanned && r.Data.Run().Guest(successor.VMID).IsDestroyed {
			continue
		}
		name, isGone := guestName{r.Kind, successor.Name}, isDeleted(ctx, r, successor)
		if isGone && !isPlanned {
			givenUp.Put(r.Data.Facts, name, r.Kind.Describe(state))
		}
		isCreated := plannedCreates.Has(r.Data.Facts, name)
		if isCreated {
			created = append(created, successor.Name)
		}
		successors = append(successors, successor)
		if isCreated || !isGone {
			diags.AddWarning("An old guest is kept until its successor is ready",
				fmt.Sprintf("The apply destroys %s only if %s runs and passes its checks, which no apply has seen yet.", r.Kind.Describe(state), successor.describe(r.Kind)))
		}
	}
	guests.PrivateRemoved.Set(ctx, resp.Private, created, diags)
	privateSuccessors.SetOrDrop(ctx, resp.Private, successors, diags)
}
