// Package connection implements proxmox_connection, which checks a configuration's prerequisites on
// the cluster.
package connection

import (
	"context"
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase"
)

var (
	_ resource.ResourceWithConfigure   = (*Resource)(nil)
	_ resource.ResourceWithModifyPlan  = (*Resource)(nil)
	_ resource.ResourceWithImportState = (*Resource)(nil)
)

// Resource is proxmox_connection.
type Resource struct{ tfbase.ResourceBase }

// New returns the resource.
func New() resource.Resource { return &Resource{tfbase.ResourceBase{Name: "connection"}} }

// ModifyPlan fills in the default of require_ready, and plans another check of a connection
// that is not ready.
func (r *Resource) ModifyPlan(ctx context.Context, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	if req.Plan.Raw.IsNull() {
		return
	}
	plan := tfbase.Get[model](ctx, req.Plan, &resp.Diagnostics)
	if resp.Diagnostics.HasError() {
		return
	}
	// The CLI proposes an unknown entry as an object, which could then not turn out to be null.
	config := tfbase.Get[model](ctx, req.Config, &resp.Diagnostics)
	plan.StorageClasses, plan.NetworkClasses = config.StorageClasses, config.NetworkClasses
	var state model
	if !req.State.Raw.IsNull() {
		resp.Diagnostics.Append(req.State.Get(ctx, &state)...)
	}
	if !plan.Pool.Equal(state.Pool) {
		r.warnPool(plan, &resp.Diagnostics)
	}
	// A state may store the default as true or as null, and neither is a change. A default in the
	// schema would plan an update for null.
	if config.RequireReady.IsNull() && !plan.requiresReady() {
		plan.RequireReady = types.BoolValue(true)
		plan.setUnknown()
	}
	if plan.requiresReady() && !state.Ready.ValueBool() {
		plan.setUnknown()
	}
	resp.Diagnostics.Append(resp.Plan.Set(ctx, &plan)...)
}

// warnPool warns if the pool is not the one that the provider uses.
func (r *Resource) warnPool(plan model, diags *diag.Diagnostics) {
	pool := plan.Pool.ValueString()
	if pool == "" || !r.Ready() || r.Data.Defaults.Pool == pool {
		return
	}
	diags.AddAttributeWarning(path.Root("pool"), "The pool differs from the provider's defaults.pool",
		fmt.Sprintf("The provider creates guests and reserves VMIDs in defaults.pool, which is %q, not %q.", r.Data.Defaults.Pool, pool))
}

// Create creates the pool and checks the cluster.
func (r *Resource) Create(ctx context.Context, req resource.CreateRequest, resp *resource.CreateResponse) {
	plan := tfbase.Get[model](ctx, req.Plan, &resp.Diagnostics)
	if resp.Diagnostics.HasError() {
		return
	}
	bounded, cancel := tfbase.WithTimeout(ctx, plan.Timeouts.Create, r.timeouts().Create, &resp.Diagnostics)
	defer cancel()
	r.establish(bounded, &plan, "", &resp.Diagnostics)
	if !resp.Diagnostics.HasError() {
		resp.Diagnostics.Append(resp.State.Set(ctx, &plan)...)
	}
}

// Update repeats the checks.
func (r *Resource) Update(ctx context.Context, req resource.UpdateRequest, resp *resource.UpdateResponse) {
	plan := tfbase.Get[model](ctx, req.Plan, &resp.Diagnostics)
	state := tfbase.Get[model](ctx, req.State, &resp.Diagnostics)
	if resp.Diagnostics.HasError() {
		return
	}
	bounded, cancel := tfbase.WithTimeout(ctx, plan.Timeouts.Update, r.timeouts().Update, &resp.Diagnostics)
	defer cancel()
	r.establish(bounded, &plan, r.knownCluster(state), &resp.Diagnostics)
	if !resp.Diagnostics.HasError() {
		resp.Diagnostics.Append(resp.State.Set(ctx, &plan)...)
	}
}

// knownCluster returns the cluster that the connection must still have, or "" if previous_cluster lets it change.
func (r *Resource) knownCluster(state model) string {
	if r.Ready() && r.Data.PreviousCluster == state.Identity.ValueString() {
		return ""
	}
	return state.Identity.ValueString()
}

// establish creates the pool, runs the checks and stores the results in plan. It fails if the
// cluster is not the declared or previously known one, or if a condition is unmet and require_ready
// is true.
func (r *Resource) establish(ctx context.Context, plan *model, known string, diags *diag.Diagnostics) {
	client := r.Client(diags)
	if diags.HasError() {
		return
	}
	a := newAssessment(ctx, client, r.Data.VMIDRange, plan, diags)
	if !a.identify(ctx, known) {
		return
	}
	if pool := plan.Pool.ValueString(); pool != "" {
		a.ensurePool(ctx, pool)
	}
	a.examine(ctx)
	if diags.HasError() {
		return
	}
	a.writeTo(ctx, plan)
	if plan.requiresReady() && !plan.Ready.ValueBool() {
		diags.AddError("The connection is not ready", a.reasons())
	}
}

// Read repeats the checks without creating the pool.
func (r *Resource) Read(ctx context.Context, req resource.ReadRequest, resp *resource.ReadResponse) {
	state, client := tfbase.Begin[model](ctx, r.Data, req.State, &resp.Diagnostics)
	if client == nil {
		return
	}
	if r.Data.KeepsState(ctx, &resp.Diagnostics) || r.Data.DropIfRebuilt(ctx, resp, tfbase.OnlyAdds) {
		return
	}
	ctx, cancel := tfbase.WithTimeout(ctx, state.Timeouts.Read, r.timeouts().Read, &resp.Diagnostics)
	defer cancel()
	a := newAssessment(ctx, client, r.Data.VMIDRange, &state, &resp.Diagnostics)
	if !a.identify(ctx, r.knownCluster(state)) {
		return
	}
	if pool := state.Pool.ValueString(); pool != "" {
		a.checkPool(ctx, pool)
	}
	a.examine(ctx)
	if resp.Diagnostics.HasError() {
		return
	}
	a.writeTo(ctx, &state)
	resp.Diagnostics.Append(resp.State.Set(ctx, &state)...)
}

// Delete only removes the connection from the state. The pool stays, because it records the used
// VMIDs and may contain guests.
func (r *Resource) Delete(context.Context, resource.DeleteRequest, *resource.DeleteResponse) {}

// ImportState imports by the cluster's identity.
func (r *Resource) ImportState(ctx context.Context, req resource.ImportStateRequest, resp *resource.ImportStateResponse) {
	resource.ImportStatePassthroughID(ctx, path.Root("cluster"), req, resp)
	resp.Diagnostics.Append(resp.State.SetAttribute(ctx, path.Root("require_ready"), true)...)
}

func (r *Resource) timeouts() tfbase.Timeouts {
	if r.Data == nil {
		return tfbase.DefaultTimeouts()
	}
	return r.Data.Timeouts
}

// clusterOf describes a cluster for messages.
func clusterOf(status proxmox.ClusterStatus) string {
	if status.Name == "" {
		return "the node " + status.Identity() + ", which is not in a cluster"
	}
	return fmt.Sprintf("the cluster %q", status.Name)
}
