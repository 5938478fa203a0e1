package guestcommand

import (
	"context"
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// Keys of private state.
const (
	// privateOutdated is set for the plan by a refresh that finds another system than the command ran in.
	privateOutdated tfbase.PrivateKey[bool] = "outdated"
	// privateRewound is set for the plan and the update by a refresh that finds an earlier system, as after a
	// restore. The next reinstall then gives another system the count of the one in which the command ran.
	privateRewound tfbase.PrivateKey[bool] = "rewound"
	// plannedUntainted is set by a plan that has the prior state. The delete of a -replace gets it,
	// and that of a tainted resource does not.
	plannedUntainted tfbase.PlanField[bool] = "untainted"
	// plannedDestroyed is set by the plan of a delete that no create follows.
	plannedDestroyed tfbase.PlanField[bool] = "destroyed"
)

// ModifyPlan decides whether the command may run, and then checks the guest and the privileges. A
// further run is an update: unlike a replacement, that can turn out to be unnecessary, as when a
// reinstall is rolled back or an unknown trigger has not changed.
func (r *Resource) ModifyPlan(ctx context.Context, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	diags := &resp.Diagnostics
	if req.Plan.Raw.IsNull() {
		plannedDestroyed.Set(ctx, resp.Private, true, diags)
		return
	}
	plan := tfbase.Get[model](ctx, req.Plan, diags)
	plan.outcome = pendingOutcome()
	if !req.State.Raw.IsNull() {
		r.planAgain(ctx, &plan, req, resp)
	}
	diags.Append(resp.Plan.Set(ctx, &plan)...)
	mayRun := !diags.HasError() && plan.ExitCode.IsUnknown()
	if !mayRun || !r.Ready() || !r.MayChange(ctx, req, resp) {
		return
	}
	ctx, cancel := r.WithReadTimeout(ctx)
	defer cancel()
	plan.check(ctx, r.Data, "", diags)
	if diags.HasError() {
		return
	}
	r.Data.Run().RecordChanging(plan.vmid(), false)
	if req.State.Raw.IsNull() {
		r.planRefusal(ctx, &plan, resp)
	}
}

// planRefusal warns if the create will refuse to repeat a command. It then plans a known
// installation, so that the CLI stops an apply that lacks the note: its repeated plan differs.
func (r *Resource) planRefusal(ctx context.Context, plan *model, resp *resource.ModifyPlanResponse) {
	if !plan.isRequestKnown() || r.Data.Run().Guest(plan.vmid()).LosesSystem() {
		return
	}
	now, err := plan.refreshInstallation(ctx, r.Data.Client)
	if err != nil {
		return // The create reports it.
	}
	run := plan.runIn(now)
	if handover.PlanOf(ctx).Refreshed && !unknownRuns.Has(r.Data.Facts, run) {
		r.forgetUnknown(run) // The state no longer has it: it was removed on another machine.
	}
	if !r.mayHaveRun(run) {
		return
	}
	plan.addRepeatWarning(&resp.Diagnostics)
	plan.Installation = types.StringValue(now)
	resp.Diagnostics.Append(resp.Plan.Set(ctx, plan)...)
}

// planAgain keeps the outcome of an existing command, unless it may have to run again.
func (r *Resource) planAgain(ctx context.Context, plan *model, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	diags := &resp.Diagnostics
	state := tfbase.Get[model](ctx, req.State, diags)
	outdated := privateOutdated.Get(ctx, req.Private, diags)
	rewound := privateRewound.Get(ctx, req.Private, diags)
	r.AddDeferredWarnings(ctx, diags)
	if r.Ready() {
		outdated = outdated || r.Data.Run().Guest(state.vmid()).LosesSystem()
	}
	if state.isUnknown() {
		if r.Ready() {
			r.forgetUnknown(state.lastRun())
		}
		plannedUntainted.Set(ctx, resp.Private, true, diags)
	}
	isRunLost := outdated || rewound
	if isRunLost || state.failed() || !plan.asksTheSame(state) {
		return
	}
	plan.outcome = state.outcome
	if state.isUnknown() {
		diags.AddWarning("A command's result is unknown", fmt.Sprintf("An earlier apply sent a command to VM %d and got no result. %s", state.vmid(), remedyKept))
	}
}
