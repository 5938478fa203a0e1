// Package sdnapply implements proxmox_sdn_apply, which applies the cluster's pending SDN changes.
package sdnapply

import (
	"context"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework-timeouts/resource/timeouts"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/netreload"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/computed"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

var (
	_ resource.ResourceWithConfigure  = (*Resource)(nil)
	_ resource.ResourceWithModifyPlan = (*Resource)(nil)
)

// Resource is proxmox_sdn_apply.
type Resource struct{ tfbase.ResourceBase }

// New returns the resource.
func New() resource.Resource { return &Resource{tfbase.ResourceBase{Name: "sdn_apply"}} }

// privateShown has the pending changes that an apply may activate, besides those of its own run. For an update the
// refresh records them, because the plan that the apply repeats would also find later ones. For a create or
// destroy the plan does.
const privateShown tfbase.PrivateKey[[]change] = "shown_changes"

type model struct {
	PendingAtCreation types.List     `tfsdk:"pending_at_creation"`
	Triggers          types.Dynamic  `tfsdk:"triggers"`
	Applied           types.Bool     `tfsdk:"applied"`
	Timeouts          timeouts.Value `tfsdk:"timeouts"`
}

// Schema describes the resource.
func (r *Resource) Schema(ctx context.Context, _ resource.SchemaRequest, resp *resource.SchemaResponse) {
	resp.Schema = schema.Schema{
		MarkdownDescription: "Applies the cluster's pending SDN changes in one step, after the resources in `triggers` are created or " +
			"updated.\n\nProxmox VE keeps changes of zones, VNets, subnets, controllers and fabrics pending until they are applied. It " +
			"applies all pending SDN changes, whoever made them, and reloads the network of every node, including pending " +
			"interface changes. The plan therefore warns of the pending changes that it does not make itself, and the apply fails if " +
			"there are others by then. Any pending SDN change shows as a diff, and so does an online node that has not loaded the applied changes.\n\nIn a destroy, this resource is destroyed before " +
			"those in `triggers`, so their deletion would stay pending. To apply the deletion too, add a second `proxmox_sdn_apply` and list it in " +
			"`depends_on` of those resources, so that it is destroyed last.",
		Attributes: map[string]schema.Attribute{
			"triggers": schema.DynamicAttribute{
				Optional: true, MarkdownDescription: "The resources to wait for; a change of any of them applies the SDN again. For example `[proxmox_sdn_zone.lab, proxmox_sdn_vnet.web]`.",
			},
			"applied": computed.Bool("Whether all SDN changes are applied. `false` if any are pending, in the cluster or on an online node."),
			"pending_at_creation": computed.StringList("The pending changes of others that the creation of this resource activates, or null if there " +
				"are none. If they change between plan and apply, Terraform reports an inconsistent final plan for this attribute and " +
				"activates nothing: plan again."),
			"timeouts": timeouts.Attributes(ctx, timeouts.Opts{Create: true, Read: true, Update: true, Delete: true}),
		},
	}
}

// ModifyPlan plans an update if changes are pending, and names those of others.
func (r *Resource) ModifyPlan(ctx context.Context, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	if req.Plan.Raw.IsNull() {
		if r.Ready() && r.MayChange(ctx, req, resp) {
			// The destroy may come before the run's own changes, and then activates what those would overwrite.
			warnOfOthers(r.Data.Client, r.recordPending(ctx, resp), &resp.Diagnostics)
		}
		return
	}
	plan := tfbase.Get[model](ctx, req.Plan, &resp.Diagnostics)
	plan.Applied, plan.PendingAtCreation = types.BoolValue(true), types.ListUnknown(types.StringType)
	if !req.State.Raw.IsNull() {
		state := tfbase.Get[model](ctx, req.State, &resp.Diagnostics)
		plan.PendingAtCreation = state.PendingAtCreation
		if sameTriggers(ctx, plan.Triggers, state.Triggers) {
			plan.Triggers = state.Triggers
		}
	}
	resp.Diagnostics.Append(resp.Plan.Set(ctx, &plan)...)
	if !r.Ready() || resp.Plan.Raw.Equal(req.State.Raw) || !r.MayChange(ctx, req, resp) {
		return
	}
	client, use := r.Data.Client, tfbase.Use{Capability: "sdn_apply", Action: "apply the SDN configuration"}
	if !use.Check(ctx, client, &resp.Diagnostics) {
		return
	}
	explain.AddError(&resp.Diagnostics, "read the pending SDN changes", expectPendingVNets(ctx, client))
	if !req.State.Raw.IsNull() {
		warnOfOthers(client, ofOthers(client, privateShown.Get(ctx, req.Private, &resp.Diagnostics)), &resp.Diagnostics)
		return
	}
	// The repeated plan of a create gets nothing of the first one, but the CLI compares their values.
	plan.PendingAtCreation = types.ListNull(types.StringType)
	if others := ofOthers(client, r.recordPending(ctx, resp)); len(others) > 0 {
		warnOfOthers(client, others, &resp.Diagnostics)
		plan.PendingAtCreation, _ = types.ListValueFrom(ctx, types.StringType, textsOf(others)) // Strings always convert.
	}
	resp.Diagnostics.Append(resp.Plan.Set(ctx, &plan)...)
}

// recordPending reads the pending changes, and lets the apply activate them. That includes those of objects that the
// run changes, because the apply of a destroy or replacement begins before it has planned these again.
func (r *Resource) recordPending(ctx context.Context, resp *resource.ModifyPlanResponse) []change {
	ctx, cancel := r.WithReadTimeout(ctx)
	defer cancel()
	pending, err := pendingBeforeRun(ctx, r.Data.Client)
	explain.AddError(&resp.Diagnostics, "read the pending SDN changes", err)
	privateShown.SetOrDrop(ctx, resp.Private, pending, &resp.Diagnostics)
	return pending
}

// expectPendingVNets lets guests that are planned later use the VNets that an earlier run left pending.
func expectPendingVNets(ctx context.Context, client *proxmox.Client) error {
	all, err := client.Objects.Read(ctx, proxmox.VNetsPath, nil, nil)
	for _, each := range all {
		if !client.View.IsPlanned(proxmox.VNetsPath, each["vnet"]) {
			client.View.PlanObject(proxmox.VNetsPath, each["vnet"], nil)
		}
	}
	return err
}

// Create applies the pending changes.
func (r *Resource) Create(ctx context.Context, req resource.CreateRequest, resp *resource.CreateResponse) {
	plan, client := tfbase.Begin[model](ctx, r.Data, req.Plan, &resp.Diagnostics)
	if client != nil && apply(ctx, client, plan.Timeouts.Create, r.Data.Timeouts.Create, &resp.Diagnostics) {
		resp.Diagnostics.Append(resp.State.Set(ctx, &plan)...)
	}
}

// Read checks whether changes are pending, and warns of zones that have failed.
func (r *Resource) Read(ctx context.Context, req resource.ReadRequest, resp *resource.ReadResponse) {
	state, client := tfbase.Begin[model](ctx, r.Data, req.State, &resp.Diagnostics)
	if client == nil || r.Data.KeepsState(ctx, &resp.Diagnostics) {
		return
	}
	ctx, cancel := tfbase.WithTimeout(ctx, state.Timeouts.Read, r.Data.Timeouts.Read, &resp.Diagnostics)
	defer cancel()
	if r.Data.DropIfRebuilt(ctx, resp, tfbase.ChangesCluster) {
		return
	}
	var now status
	nodes, err := onlineNodes(ctx, client)
	if err == nil {
		now, err = readStatus(ctx, client, nodes, netreload.Read)
	}
	if err != nil {
		explain.AddError(&resp.Diagnostics, "read the pending SDN changes", err)
		return
	}
	privateShown.SetOrDrop(ctx, resp.Private, now.pending, &resp.Diagnostics)
	// A node that has not loaded the SDN is a diff. Another apply would not repair a zone that has failed.
	if failed := slices.DeleteFunc(now.unavailable, nodeZone.isNotLoaded); len(failed) > 0 {
		client.Facts.WarnOnce("failed SDN zones", func() { warnOfZones(ctx, client, failed, &resp.Diagnostics) })
	}
	state.Applied = types.BoolValue(!now.needsApply)
	resp.Diagnostics.Append(resp.State.Set(ctx, &state)...)
}

// Update applies the pending changes.
func (r *Resource) Update(ctx context.Context, req resource.UpdateRequest, resp *resource.UpdateResponse) {
	plan, client := tfbase.Begin[model](ctx, r.Data, req.Plan, &resp.Diagnostics)
	if client != nil && apply(ctx, client, plan.Timeouts.Update, r.Data.Timeouts.Update, &resp.Diagnostics) {
		privateShown.Drop(ctx, resp.Private, &resp.Diagnostics)
		resp.Diagnostics.Append(resp.State.Set(ctx, &plan)...)
	}
}

// Delete applies the pending changes, such as the deletion of the resources that depended on this
// one.
func (r *Resource) Delete(ctx context.Context, req resource.DeleteRequest, resp *resource.DeleteResponse) {
	state, client := tfbase.Begin[model](ctx, r.Data, req.State, &resp.Diagnostics)
	if client != nil {
		apply(ctx, client, state.Timeouts.Delete, r.Data.Timeouts.Delete, &resp.Diagnostics)
	}
}
