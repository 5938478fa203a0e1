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
	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/computed"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

var (
	_ resource.ResourceWithConfigure  = (*Resource)(nil)
	_ resource.ResourceWithModifyPlan = (*Resource)(nil)
)

// Resource is proxmox_sdn_apply.
type Resource struct {
	tfbase.ResourceBase
	kinds []*objects.Kind
}

// For returns the constructor of the resource that applies the changes of these types of objects.
func For(kinds []*objects.Kind) func() resource.Resource {
	return func() resource.Resource { return &Resource{tfbase.ResourceBase{Name: "sdn_apply"}, kinds} }
}

// privateShown has the pending changes that the plan has seen. An apply fails for a later one. For an update the
// refresh records them, because the plan that the apply repeats would also find later ones. For a create or
// destroy the plan does.
const privateShown tfbase.PrivateKey[[]change] = "shown_changes"

type model struct {
	PendingAtCreation types.List     `tfsdk:"pending_at_creation"`
	Triggers          types.Dynamic  `tfsdk:"triggers"`
	ApplyWaiting      types.Bool     `tfsdk:"apply_waiting"`
	AllowLockout      types.Bool     `tfsdk:"allow_lockout"`
	Applied           types.Bool     `tfsdk:"applied"`
	Timeouts          timeouts.Value `tfsdk:"timeouts"`
}

// Schema describes the resource.
func (r *Resource) Schema(ctx context.Context, _ resource.SchemaRequest, resp *resource.SchemaResponse) {
	resp.Schema = schema.Schema{
		MarkdownDescription: "Applies this configuration's pending SDN changes in one step, after the resources in `triggers` are created or " +
			"updated.\n\nProxmox VE keeps changes of zones, VNets, subnets, controllers and fabrics pending until they are applied. It " +
			"applies all of them at once, whoever made them, and reloads the network of every node, including pending " +
			"interface changes. So this resource fails if somebody else has left a change pending, or if the result would cut a node off. " +
			"A pending change of this configuration shows as a diff, and so does an online node that has not loaded the applied changes.\n\nIn a destroy, this resource is destroyed before " +
			"those in `triggers`, so their deletion would stay pending. To apply the deletion too, add a second `proxmox_sdn_apply` and list it in " +
			"`depends_on` of those resources, so that it is destroyed last.",
		Attributes: map[string]schema.Attribute{
			"triggers": schema.DynamicAttribute{
				Optional: true, MarkdownDescription: "The SDN resources to wait for and to apply; a change of any of them applies the SDN again. For example `[proxmox_sdn_zone.lab, proxmox_sdn_vnet.web]`.",
			},
			"apply_waiting": schema.BoolAttribute{
				Optional: true, MarkdownDescription: "Whether to also activate the pending SDN and interface changes that someone else has made. The plan then " +
					"lists them in a warning. Otherwise such changes block this resource whenever it has to apply the SDN.",
			},
			"allow_lockout": schema.BoolAttribute{
				Optional: true, MarkdownDescription: "Allows an SDN change that may cut a node off from the provider, its gateway or its cluster, or " +
					"guests off from their VLAN. Remove it after that change.",
			},
			"applied": computed.Bool("Whether this configuration's SDN changes are applied. `false` if one is pending, or if an online node has not loaded the SDN."),
			"pending_at_creation": computed.StringList("The pending changes of others that the creation of this resource activates with `apply_waiting`, or null if there " +
				"are none. If they change between plan and apply, Terraform reports an inconsistent final plan for this attribute and " +
				"activates nothing: plan again."),
			"timeouts": timeouts.Attributes(ctx, timeouts.Opts{Create: true, Read: true, Update: true, Delete: true}),
		},
	}
}

// Create applies the pending changes.
func (r *Resource) Create(ctx context.Context, req resource.CreateRequest, resp *resource.CreateResponse) {
	plan, client := tfbase.Begin[model](ctx, r.Data, req.Plan, &resp.Diagnostics)
	if client == nil {
		return
	}
	r.apply(ctx, plan, operation{timeout: plan.Timeouts.Create, defaultTimeout: r.Data.Timeouts.Create}, resp.Private, &resp.Diagnostics)
	if !resp.Diagnostics.HasError() {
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
	known := privateObjects.Get(ctx, req.Private, &resp.Diagnostics).refreshed(client, now.objects, r.objectsIn(ctx, state.Triggers))
	privateObjects.Set(ctx, resp.Private, known, &resp.Diagnostics)
	own, _ := r.ownerOf(ctx, known, state.Triggers).split(now.pending)
	isStillFailed := state.Applied.Equal(types.BoolValue(false)) && len(failedReloads(ctx, client, now.responding)) > 0
	state.Applied = types.BoolValue(len(own) == 0 && !now.hasUnloadedNode() && !isStillFailed)
	// A node that has not loaded the SDN is a diff. Another apply would not repair a zone that has failed.
	if failed := slices.DeleteFunc(now.unavailable, nodeZone.isNotLoaded); len(failed) > 0 {
		client.Facts.WarnOnce("failed SDN zones", func() { warnOfZones(ctx, client, failed, &resp.Diagnostics) })
	}
	resp.Diagnostics.Append(resp.State.Set(ctx, &state)...)
}

// Update applies the pending changes. After a failed reload it saves the new triggers, so that a revert changes them.
func (r *Resource) Update(ctx context.Context, req resource.UpdateRequest, resp *resource.UpdateResponse) {
	plan, client := tfbase.Begin[model](ctx, r.Data, req.Plan, &resp.Diagnostics)
	if client != nil && r.apply(ctx, plan, operation{timeout: plan.Timeouts.Update, defaultTimeout: r.Data.Timeouts.Update}, resp.Private, &resp.Diagnostics) {
		privateShown.Drop(ctx, resp.Private, &resp.Diagnostics)
		plan.Applied = types.BoolValue(!resp.Diagnostics.HasError())
		resp.Diagnostics.Append(resp.State.Set(ctx, &plan)...)
	}
}

// Delete applies the pending deletions, such as those of the resources that depended on this one.
func (r *Resource) Delete(ctx context.Context, req resource.DeleteRequest, resp *resource.DeleteResponse) {
	state, client := tfbase.Begin[model](ctx, r.Data, req.State, &resp.Diagnostics)
	if client != nil {
		r.apply(ctx, state, operation{timeout: state.Timeouts.Delete, defaultTimeout: r.Data.Timeouts.Delete, isDestroy: true}, resp.Private, &resp.Diagnostics)
	}
}
