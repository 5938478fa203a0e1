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
	"terraform-provider-proxmox/internal/tfbase/run"
)

// deletedSuccessors has the replacement guests that somebody has deleted while an old guest was waiting for them. It
// maps each name to a description of the old guest. An entry exists only if the old guest's destroy was planned before
// any plan that creates the replacement guest again.
var deletedSuccessors runfacts.Map[run.Name, string]

func nameOf(k *guests.Kind, name string) run.Name {
	return run.Name{Kind: k.Kind, OnlyTemplates: k.OnlyTemplates, Name: name}
}

// RecordPlan records what the run does with a guest, for [PlanRemoval]. It fails the plan if the guest is a replacement
// guest that was deleted and is now created again, and the old guest's destroy was already planned without waiting for
// it.
func RecordPlan(facts *runfacts.Store, kind *guests.Kind, plan, state settings.Document, isReplaced bool, diags *diag.Diagnostics) {
	guest := nameOf(kind, plan.Text(kind.NameAttribute))
	// Record the guest before reading deletedSuccessors, so that one of two simultaneous plans notices the other.
	run.Of(facts).RecordNamed(guest, run.Named{VMID: state.VMID(), UID: state.UID(), WaitFor: plan.WaitFor(), IsCreated: !state.Exists() || isReplaced})
	if kept, isLate := deletedSuccessors.Get(facts, guest); isLate && !state.Exists() {
		diags.AddError("Cannot destroy "+kept+": its successor has to be created first",
			fmt.Sprintf("The %s %q, which is to replace this guest, was deleted. This plan could destroy the old guest before the new one exists again. "+
				"Create the new guest with `terraform apply -target=<address of the new guest>`, and then apply again.", kind, guest.Name))
	}
}

// asPlanned completes a replacement guest that an earlier run has recorded, with the VMID, uid and wait_for from this
// run's plan for the guest of that name. isPlanned reports whether there is such a plan.
func asPlanned(ctx context.Context, r *guests.Resource, recorded Guest) (_ Guest, isPlanned bool) {
	var planned run.Named
	r.Data.Run().AwaitPlan(ctx, func() bool {
		planned, isPlanned = r.Data.Run().Named(nameOf(r.Kind, recorded.Name))
		return isPlanned
	})
	recorded.WaitFor = cmp.Or(planned.WaitFor, recorded.WaitFor)
	if wasCreatedSince := planned.VMID != 0 && (recorded.VMID == 0 || isDeleted(ctx, r, recorded)); wasCreatedSince && recorded.Name != "" {
		recorded.VMID, recorded.UID, recorded.IsUnchecked = planned.VMID, planned.UID, true
	}
	return recorded, isPlanned
}

// isDeleted reports whether a replacement guest was created once, and is now certainly gone.
func isDeleted(ctx context.Context, r *guests.Resource, successor Guest) bool {
	if successor.VMID == 0 {
		return false
	}
	found, err := r.Data.Client.Inspect(ctx, proxmox.Guest{Kind: r.Kind.Kind, VMID: successor.VMID, UID: successor.UID})
	return err == nil && found.Ownership.Lost()
}

// PlanRemoval plans the destroy of a guest that was removed from the Terraform configuration. It passes to the destroy
// what this run does with the replacement guests that an earlier apply has recorded. For each replacement guest that
// exists or will be created, it warns that the destroy depends on it.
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
		name, isGone := nameOf(r.Kind, successor.Name), isDeleted(ctx, r, successor)
		if isGone && !isPlanned {
			deletedSuccessors.Put(r.Data.Facts, name, r.Kind.Describe(state))
		}
		planned, _ := r.Data.Run().Named(name)
		if planned.IsCreated {
			created = append(created, successor.Name)
		}
		successors = append(successors, successor)
		if planned.IsCreated || !isGone {
			diags.AddWarning("An old guest is kept until its successor is ready",
				fmt.Sprintf("The apply destroys %s only if %s runs and passes its checks, which no apply has seen yet.", r.Kind.Describe(state), successor.describe(r.Kind)))
		}
	}
	guests.PlannedRemoval.Set(ctx, resp.Private, created, diags)
	privateSuccessors.SetOrDrop(ctx, resp.Private, successors, diags)
}
