// Package fenceaction implements proxmox_fence_action, which fences a guest or a node and verifies
// the result.
package fenceaction

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-log/tflog"

	"terraform-provider-proxmox/internal/engine/fenceconfig"
	"terraform-provider-proxmox/internal/fencing"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

var (
	_ resource.ResourceWithConfigure      = (*Resource)(nil)
	_ resource.ResourceWithModifyPlan     = (*Resource)(nil)
	_ resource.ResourceWithValidateConfig = (*Resource)(nil)
)

// plannedResumed passes the target whose fence a replacement resumes from its plan to the deletion of the
// replaced fence. A fence of another target is deleted as usual.
const plannedResumed tfbase.PlanField[string] = "resumed"

// Resource is proxmox_fence_action.
type Resource struct{ tfbase.ResourceBase }

// Name is the resource's type without the provider's prefix.
const Name = "fence_action"

// New returns the resource.
func New() resource.Resource { return &Resource{tfbase.ResourceBase{Name: Name}} }

// ValidateConfig rejects attributes that do not apply to the action.
func (r *Resource) ValidateConfig(ctx context.Context, req resource.ValidateConfigRequest, resp *resource.ValidateConfigResponse) {
	config := tfbase.Get[model](ctx, req.Config, &resp.Diagnostics)
	if !resp.Diagnostics.HasError() {
		config.Check(&resp.Diagnostics)
	}
}

// ModifyPlan rejects a target outside the fence scope. It plans to repeat the fence if triggers
// changed, if it has lapsed and refence is set, or if it is not verified and gets a new attestation.
func (r *Resource) ModifyPlan(ctx context.Context, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	var plan, state model
	if req.Plan.Raw.IsNull() {
		resp.Diagnostics.Append(req.State.Get(ctx, &state)...)
		r.warnNotUndone(ctx, state, &resp.Diagnostics)
		return
	}
	resp.Diagnostics.Append(req.Plan.Get(ctx, &plan)...)
	if resp.Diagnostics.HasError() {
		return
	}
	if r.Ready() {
		plan.CheckScope(r.Data.Client.FenceScope(), &resp.Diagnostics)
	}
	if req.State.Raw.IsNull() {
		r.checkPrivileges(ctx, plan, &resp.Diagnostics)
		r.planResumption(ctx, plan, resp)
		return
	}
	resp.Diagnostics.Append(req.State.Get(ctx, &state)...)
	r.planTarget(ctx, plan, state, resp)
	if tfbase.PlanUndecided(ctx, r, req, resp, tfbase.Stake{}) {
		return
	}
	switch {
	case repeatsFence(plan, state):
		r.checkPrivileges(ctx, plan, &resp.Diagnostics)
		plan.setUnknown()
		resp.Diagnostics.Append(resp.Plan.Set(ctx, &plan)...)
	case state.is(fencing.Attested) && plan.Attestation.IsNull():
		plan.setProof(ctx, fencing.Proof{State: fencing.Unknown, Reasons: []string{"the attestation was removed while the target could not be reached"}}, &resp.Diagnostics)
		resp.Diagnostics.Append(resp.Plan.Set(ctx, &plan)...)
	case !state.is(fencing.Attested, fencing.Unknown):
		plan.WarnOfNeedlessAttestation(&resp.Diagnostics)
	}
}

// planTarget forces the replacement of a fence that gets another target, or another guest under the same VMID.
func (r *Resource) planTarget(ctx context.Context, plan, state model, resp *resource.ModifyPlanResponse) {
	replaceIfChanged := func(name string, planned, prior attr.Value) {
		if !planned.Equal(prior) {
			resp.RequiresReplace.Append(path.Root(name))
		}
	}
	replaceIfChanged("action", plan.Action, state.Action)
	replaceIfChanged("node", plan.Node, state.Node)
	replaceIfChanged("vmid", plan.VMID, state.VMID)
	replaceIfChanged("uid", plan.UID, state.UID)
	replaceIfChanged("nics", plan.NICs, state.NICs)
	// An update that replaces the fence has had no refresh, which records it for [Resource.planResumption].
	if len(resp.RequiresReplace) > 0 && r.Ready() && plan.target() == state.target() {
		r.Data.Fences().Record(state.target(), readBefore(ctx, state.Before, &resp.Diagnostics))
	}
}

// checkPrivileges rejects a fence for which the token certainly lacks a privilege.
func (r *Resource) checkPrivileges(ctx context.Context, plan model, diags *diag.Diagnostics) {
	if !r.Ready() || diags.HasError() {
		return
	}
	plan.CheckTarget(ctx, r.Data.Client, diags, func(diags *diag.Diagnostics) {
		if r.Data.RequireQuorum(ctx, diags) {
			plan.CheckPrivileges(ctx, r.Data.Client, diags)
		}
	})
}

// warnNotUndone warns of what stays down after a fence's destroy.
func (r *Resource) warnNotUndone(ctx context.Context, state model, diags *diag.Diagnostics) {
	before := readBefore(ctx, state.Before, diags)
	if state.UnfenceOnDestroy.ValueBool() {
		if before.IsEmpty() && !state.Attestation.IsNull() {
			diags.AddWarning("Undoing the fence starts nothing", "If the target is to run again, start or reconnect it after this apply. An attested fence has stopped nothing.")
		}
		return
	}
	// The CLI plans a fence's destroy before that of its guest.
	isDestroyed := func(vmid int) bool {
		if !r.Ready() {
			return false
		}
		if r.Data.Run().Guest(vmid).IsDestroyed {
			return true
		}
		return r.Data.PlansDestroy(ctx) && r.Data.VMIDRange.Contains(vmid)
	}
	before.Guests = slices.DeleteFunc(before.Guests, func(guest fencing.Guest) bool { return isDestroyed(guest.VMID) })
	if before.IsEmpty() || isDestroyed(int(state.VMID.ValueInt64())) {
		return
	}
	diags.AddWarning("Destroying the fence does not undo it",
		"These stay stopped or disconnected: "+formatBefore(before)+". To undo the fence, set unfence_on_destroy = true and apply, then destroy.")
}

// formatBefore formats the guests and links that a fence stopped.
func formatBefore(before fencing.Before) string {
	var all []string
	for _, g := range before.Guests {
		all = append(all, g.String())
	}
	all = append(all, before.LinksUp...)
	if len(all) == 0 {
		return "nothing was running"
	}
	return strings.Join(all, ", ")
}

// planResumption makes a new fence resume the one with the same target that it replaces, which the
// refresh has just read. A fence that failed partway is tainted, and the CLI passes none of its
// state to the replacement.
func (r *Resource) planResumption(ctx context.Context, plan model, resp *resource.ModifyPlanResponse) {
	if target := plan.target(); r.Data != nil && !r.Data.Fences().Recorded(target).IsEmpty() {
		plannedResumed.Set(ctx, resp.Private, target, &resp.Diagnostics)
	}
}

// repeatsFence reports whether an update repeats the fence.
func repeatsFence(plan, state model) bool {
	attests := state.is(fencing.Attested, fencing.Unknown) && !plan.Attestation.IsNull() && !plan.Attestation.Equal(state.Attestation)
	refences := state.is(fencing.Lapsed) && plan.Refence.ValueBool()
	return attests || !plan.Triggers.Equal(state.Triggers) || refences
}

// Create performs the fence. If it fails partway, the state records what it stopped and the CLI
// taints it, so that no dependent proceeds and the next apply replaces it. A rejected fence leaves
// no state.
func (r *Resource) Create(ctx context.Context, req resource.CreateRequest, resp *resource.CreateResponse) {
	plan := tfbase.Get[model](ctx, req.Plan, &resp.Diagnostics)
	if resp.Diagnostics.HasError() {
		return
	}
	before := r.perform(ctx, &plan, r.Data.Fences().Recorded(plan.target()), false, &resp.Diagnostics)
	if !resp.Diagnostics.HasError() || !before.IsEmpty() {
		resp.Diagnostics.Append(resp.State.Set(ctx, &plan)...)
	}
}

// perform runs the fence and stores the result in plan: the proof or the failure, and what to
// restore, merged with earlier.
func (r *Resource) perform(ctx context.Context, plan *model, earlier fencing.Before, lapsed bool, diags *diag.Diagnostics) fencing.Before {
	client := r.Client(diags)
	if diags.HasError() {
		return fencing.Before{}
	}
	fence := plan.Fence(ctx, diags)
	fence.Lapsed = lapsed
	if lapsed && plan.Refence.ValueBool() {
		fence.Precondition = fencing.Precondition{} // It guards a failover, which has taken place.
	}
	fence.Progress = func(line string) { tflog.Info(ctx, line) }
	bounded, cancel := plan.WithTimeout(ctx)
	defer cancel()
	proof, before, err := fencing.Fence(bounded, client, fence)
	fenceconfig.WarnHAStateChanged(before, diags)
	all := earlier.Merge(before)
	plan.Before = newBefore(ctx, all, diags)
	explain.AddError(diags, fenceconfig.Describe(fence), err)
	switch {
	case err == nil:
		plan.setPerformed(ctx, proof, diags)
		warn(fence, proof, diags)
	case errors.As(err, new(*fencing.NotDurableError)):
		plan.setPerformed(ctx, proof, diags)
	default:
		plan.setFailed(ctx, err, diags)
	}
	return all
}

// warn adds a warning unless the fence is verified and durable.
func warn(fence fencing.Request, proof fencing.Proof, diags *diag.Diagnostics) {
	reasons := "The fence is to " + fenceconfig.Describe(fence) + ".\n" + strings.Join(proof.Reasons, "\n")
	switch proof.State {
	case fencing.Transient:
		diags.AddWarning("The fence is in effect, but may not last", reasons+"\n\n"+proof.Remedies())
	case fencing.Unknown:
		diags.AddWarning("Cannot verify that the fence is in effect", reasons)
	case fencing.Lapsed:
		diags.AddWarning("The fence has lapsed", reasons+"\n\nA fenced guest is running or connected again. With refence = true, the next apply repeats the fence. Otherwise change a value in triggers to repeat it.")
	case fencing.Attested:
		diags.AddWarning(fenceconfig.AttestedSummary, reasons)
	case fencing.Fenced:
	}
}

// Read verifies the fence again. An attested one stays so until its target can be reached.
func (r *Resource) Read(ctx context.Context, req resource.ReadRequest, resp *resource.ReadResponse) {
	state, client := tfbase.Begin[model](ctx, r.Data, req.State, &resp.Diagnostics)
	if client == nil {
		return
	}
	fence := state.Fence(ctx, &resp.Diagnostics)
	ctx, cancel := r.WithReadTimeout(ctx)
	defer cancel()
	if r.Data.DropIfRebuilt(ctx, resp, tfbase.ChangesCluster) {
		return
	}
	if state.is(fencing.Attested) && fencing.CheckReachable(ctx, client, fence) != nil {
		r.Data.Fences().Record(state.target(), readBefore(ctx, state.Before, &resp.Diagnostics))
		return
	}
	proof, err := fencing.Prove(ctx, client, fence)
	switch {
	case apierrors.IsUnavailable(err):
		proof = fencing.Proof{State: fencing.Unknown, Reasons: []string{"no node responds: " + err.Error()}}
	case err != nil:
		explain.AddError(&resp.Diagnostics, "verify the fence: "+fenceconfig.Describe(fence), err)
		return
	}
	// Warn on every refresh of a fence that is less than was asked for: it is not repaired, and must not be overlooked.
	lacksDurability := proof.State == fencing.Transient && fence.RequireDurable
	isTooWeak := proof.State == fencing.Lapsed || lacksDurability
	if isTooWeak || proof.State != fencing.State(state.State.ValueString()) {
		warn(fence, proof, &resp.Diagnostics)
	}
	r.Data.Fences().Record(state.target(), readBefore(ctx, state.Before, &resp.Diagnostics))
	state.setProof(ctx, proof, &resp.Diagnostics)
	resp.Diagnostics.Append(resp.State.Set(ctx, &state)...)
}

// Update repeats the fence if that was planned, and only stores other changes. After a failure it
// keeps the old triggers and attestation, so that the next apply tries again.
func (r *Resource) Update(ctx context.Context, req resource.UpdateRequest, resp *resource.UpdateResponse) {
	plan := tfbase.Get[model](ctx, req.Plan, &resp.Diagnostics)
	state := tfbase.Get[model](ctx, req.State, &resp.Diagnostics)
	if resp.Diagnostics.HasError() {
		return
	}
	if repeatsFence(plan, state) {
		r.perform(ctx, &plan, readBefore(ctx, state.Before, &resp.Diagnostics), state.is(fencing.Lapsed), &resp.Diagnostics)
	}
	if resp.Diagnostics.HasError() {
		plan.Triggers, plan.Attestation = state.Triggers, state.Attestation
	}
	resp.Diagnostics.Append(resp.State.Set(ctx, &plan)...)
}

// Delete undoes the fence if unfence_on_destroy is set, and otherwise only removes it from the
// state. It never undoes a fence that its replacement has taken over.
func (r *Resource) Delete(ctx context.Context, req resource.DeleteRequest, resp *resource.DeleteResponse) {
	state, client := tfbase.Begin[model](ctx, r.Data, req.State, &resp.Diagnostics)
	if client == nil {
		return
	}
	before := readBefore(ctx, state.Before, &resp.Diagnostics)
	if plannedResumed.Get(ctx, req.Private, &resp.Diagnostics) == state.target() {
		r.Data.Fences().Record(state.target(), before)
		resp.Diagnostics.AddWarning("The new fence takes over from the one that it replaces",
			"The old fence is not undone. Undoing the new fence will also restore what the old fence stopped ("+formatBefore(before)+
				"). If the apply ends before the new fence is created, these guests and network links must be restored manually.")
		return
	}
	if !state.UnfenceOnDestroy.ValueBool() {
		return
	}
	fence := state.Fence(ctx, &resp.Diagnostics)
	fence.Progress = func(line string) { tflog.Info(ctx, line) }
	ctx, cancel := state.WithTimeout(ctx)
	defer cancel()
	left, err := fencing.Unfence(ctx, client, fence, before)
	if len(left) > 0 {
		resp.Diagnostics.AddWarning("Cannot restore everything that the fence stopped", strings.Join(left, "\n"))
	}
	explain.AddError(&resp.Diagnostics, "restore what the fence stopped ("+fenceconfig.Describe(fence)+")", err)
}
