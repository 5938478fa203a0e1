// Package sdnapply implements proxmox_sdn_apply, which applies the cluster's pending SDN changes.
package sdnapply

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/terraform-plugin-framework-timeouts/resource/timeouts"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/runfacts"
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

type model struct {
	Triggers types.Dynamic  `tfsdk:"triggers"`
	Applied  types.Bool     `tfsdk:"applied"`
	Timeouts timeouts.Value `tfsdk:"timeouts"`
}

// Schema describes the resource.
func (r *Resource) Schema(ctx context.Context, _ resource.SchemaRequest, resp *resource.SchemaResponse) {
	resp.Schema = schema.Schema{
		MarkdownDescription: "Applies the cluster's pending SDN changes in one step, after the resources in `triggers` are created or " +
			"updated.\n\nProxmox VE keeps changes of zones, VNets, subnets and controllers pending until they are applied. It " +
			"applies all pending SDN changes, whoever made them, and reloads the network of every node, including pending " +
			"interface changes. Any pending SDN change shows as a diff, and so does an online node that has not loaded the applied changes.\n\nIn a destroy, this resource is destroyed before " +
			"those in `triggers`, so their deletion would stay pending. To apply the deletion too, add a second `proxmox_sdn_apply` and list it in " +
			"`depends_on` of those resources, so that it is destroyed last.",
		Attributes: map[string]schema.Attribute{
			"triggers": schema.DynamicAttribute{
				Optional: true, MarkdownDescription: "The resources to wait for; a change of any of them applies the SDN again. For example `[proxmox_sdn_zone.lab, proxmox_sdn_vnet.web]`.",
			},
			"applied":  computed.Bool("Whether all SDN changes are applied. `false` if any are pending, in the cluster or on an online node."),
			"timeouts": timeouts.Attributes(ctx, timeouts.Opts{Create: true, Read: true, Update: true, Delete: true}),
		},
	}
}

// ModifyPlan plans an update if changes are pending.
func (r *Resource) ModifyPlan(ctx context.Context, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	if req.Plan.Raw.IsNull() {
		r.MayChange(ctx, req, resp)
		return
	}
	plan := tfbase.Get[model](ctx, req.Plan, &resp.Diagnostics)
	plan.Applied = types.BoolValue(true)
	resp.Diagnostics.Append(resp.Plan.Set(ctx, &plan)...)
	if r.Ready() && !resp.Plan.Raw.Equal(req.State.Raw) && r.MayChange(ctx, req, resp) {
		use := tfbase.Use{Capability: "sdn_apply", Action: "apply the SDN configuration"}
		if use.Check(ctx, r.Data.Client, &resp.Diagnostics) {
			explain.AddError(&resp.Diagnostics, "read the pending SDN changes", expectPendingVNets(ctx, r.Data.Client))
		}
		warnOfInterfaces(ctx, r.Data.Client, &resp.Diagnostics)
	}
}

// warnOfInterfaces warns of pending interface changes on the nodes, which the network reload
// applies too.
func warnOfInterfaces(ctx context.Context, client *proxmox.Client, diags *diag.Diagnostics) {
	nodes, err := client.View.Nodes(ctx)
	if err != nil {
		return // No warning if the token may not list the nodes.
	}
	for _, node := range nodes {
		if !node.Online() {
			continue
		}
		if network, err := client.View.NetworkConfig(ctx, node.Node); err == nil && network.PendingDiff != "" {
			diags.AddWarning("Pending interface changes of a node are applied with the SDN",
				"Applying the SDN reloads the network of node "+node.Node+", which activates its pending interface changes. To avoid that, revert them in the web interface under System > Network of the node. The pending changes are:\n"+network.PendingDiff)
		}
	}
}

// expectPendingVNets lets guests that are planned later use the VNets that an earlier run left pending.
func expectPendingVNets(ctx context.Context, client *proxmox.Client) error {
	all, err := client.Objects.Read(ctx, "/cluster/sdn/vnets", nil, nil)
	for _, each := range all {
		runfacts.Bridges.Expect(client.Facts, each["vnet"])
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

// Read checks whether changes are pending.
func (r *Resource) Read(ctx context.Context, req resource.ReadRequest, resp *resource.ReadResponse) {
	state, client := tfbase.Begin[model](ctx, r.Data, req.State, &resp.Diagnostics)
	if client == nil || r.Data.KeepsState(ctx, &resp.Diagnostics) {
		return
	}
	ctx, cancel := tfbase.WithTimeout(ctx, state.Timeouts.Read, r.Data.Timeouts.Read, &resp.Diagnostics)
	defer cancel()
	if r.Data.IsRebuilt(ctx) {
		resp.State.RemoveResource(ctx)
		return
	}
	waiting, err := needsApply(ctx, client)
	if err != nil {
		explain.AddError(&resp.Diagnostics, "read the pending SDN changes", err)
		return
	}
	state.Applied = types.BoolValue(!waiting)
	resp.Diagnostics.Append(resp.State.Set(ctx, &state)...)
}

// Update applies the pending changes.
func (r *Resource) Update(ctx context.Context, req resource.UpdateRequest, resp *resource.UpdateResponse) {
	plan, client := tfbase.Begin[model](ctx, r.Data, req.Plan, &resp.Diagnostics)
	if client != nil && apply(ctx, client, plan.Timeouts.Update, r.Data.Timeouts.Update, &resp.Diagnostics) {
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

// apply applies the pending changes, if there are any, and reports whether it succeeded.
func apply(ctx context.Context, client *proxmox.Client, own tfbase.TimeoutFunc, otherwise time.Duration, diags *diag.Diagnostics) bool {
	ctx, cancel := tfbase.WithTimeout(ctx, own, otherwise, diags)
	defer cancel()
	waiting, err := needsApply(ctx, client)
	if err == nil && waiting {
		_, err = client.Objects.Change(ctx, http.MethodPut, "/cluster/sdn", nil, nil)
	}
	explain.AddError(diags, "apply the SDN configuration", err)
	if err == nil && waiting {
		warnOfNodes(ctx, client, diags)
	}
	return !diags.HasError()
}

// needsApply reports whether a change is pending, or has not reached a node. PVE marks the changes as
// applied before it reloads the nodes, so only they show that this failed.
func needsApply(ctx context.Context, client *proxmox.Client) (bool, error) {
	if waiting, err := hasPendingChanges(ctx, client); waiting || err != nil {
		return waiting, err
	}
	zones, err := unavailableZones(ctx, client)
	if apierrors.IsUnavailable(err) || apierrors.IsPermission(err) {
		err = nil // Such a node counts as offline.
	}
	return slices.ContainsFunc(zones, func(zone nodeZone) bool { return zone.status == "pending" }), err
}

// nodeZone is the status of a zone on a node.
type nodeZone struct{ node, zone, status string }

// unavailableZones returns the zones that are not available on online nodes, and the first error of a node
// that could not be read. Offline nodes get the zones when they return.
func unavailableZones(ctx context.Context, client *proxmox.Client) ([]nodeZone, error) {
	nodes, unread := client.View.Nodes(ctx)
	var unavailable []nodeZone
	for _, node := range nodes {
		if !node.Online() {
			continue
		}
		zones, err := client.Objects.Read(ctx, "/nodes/{node}/sdn/zones", map[string]string{"node": node.Node}, nil)
		unread = cmp.Or(unread, err)
		for _, zone := range zones {
			if zone["status"] != "available" {
				unavailable = append(unavailable, nodeZone{node.Node, zone["zone"], zone["status"]})
			}
		}
	}
	return unavailable, unread
}

// warnOfNodes warns of nodes on which a zone is not available. PVE's task succeeds even then.
func warnOfNodes(ctx context.Context, client *proxmox.Client, diags *diag.Diagnostics) {
	zones, err := unavailableZones(ctx, client)
	explain.AddWarning(diags, "check the SDN status of the nodes", err)
	var lacking []string
	for _, each := range zones {
		lacking = append(lacking, fmt.Sprintf("zone %s on node %s (%s)", each.zone, each.node, each.status))
	}
	if len(lacking) > 0 {
		diags.AddWarning("The SDN was applied, but is not available on all nodes", "Proxmox VE reports these zones as not available: "+strings.Join(lacking, ", ")+
			". Guests on these nodes cannot use the zones. The log of the node's task \"SRV networking - Reload\" shows why. Fix the "+
			"cause, then click Apply Configuration under System > Network of the node.")
	}
}

// hasPendingChanges reports whether any SDN change is pending.
func hasPendingChanges(ctx context.Context, client *proxmox.Client) (bool, error) {
	for _, list := range []proxmox.ObjectPath{"/cluster/sdn/zones", "/cluster/sdn/vnets", "/cluster/sdn/controllers"} {
		all, err := client.Objects.Read(ctx, list, nil, url.Values{"pending": {"1"}})
		if err != nil {
			return false, err
		}
		for _, each := range all {
			if each["state"] != "" {
				return true, nil
			}
			if list != "/cluster/sdn/vnets" {
				continue
			}
			subnets, err := client.Objects.Read(ctx, "/cluster/sdn/vnets/{vnet}/subnets", each, url.Values{"pending": {"1"}})
			if err != nil {
				return false, err
			}
			if slices.ContainsFunc(subnets, func(subnet proxmox.Object) bool { return subnet["state"] != "" }) {
				return true, nil
			}
		}
	}
	return false, nil
}
