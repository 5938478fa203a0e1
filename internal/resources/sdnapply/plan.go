package sdnapply

import (
	"context"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/netreload"
	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// ModifyPlan plans an update if this configuration has pending changes, and checks what that activates.
func (r *Resource) ModifyPlan(ctx context.Context, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	if req.Plan.Raw.IsNull() {
		if r.Ready() && r.MayChange(ctx, req, resp) {
			r.planDestroy(ctx, req, resp)
		}
		return
	}
	diags, isCreation := &resp.Diagnostics, req.State.Raw.IsNull()
	plan := tfbase.Get[model](ctx, req.Plan, diags)
	plan.Applied, plan.PendingAtCreation = types.BoolValue(true), types.ListUnknown(types.StringType)
	isTriggered := true // An update of the options alone activates nothing.
	if !isCreation {
		state := tfbase.Get[model](ctx, req.State, diags)
		plan.PendingAtCreation = state.PendingAtCreation
		if sameTriggers(ctx, plan.Triggers, state.Triggers) {
			plan.Triggers = state.Triggers
		}
		isTriggered = !plan.Triggers.Equal(state.Triggers) || !state.Applied.ValueBool()
		if !isTriggered && r.changesTriggers(ctx, plan.Triggers) {
			plan.Applied, isTriggered = types.BoolUnknown(), true
		}
		// Triggers may turn out unchanged although the run has replaced their objects.
		if triggers, err := plan.Triggers.ToTerraformValue(ctx); err == nil && !triggers.IsFullyKnown() {
			plan.Applied = types.BoolUnknown()
		}
	}
	diags.Append(resp.Plan.Set(ctx, &plan)...)
	if !r.Ready() || resp.Plan.Raw.Equal(req.State.Raw) || !r.MayChange(ctx, req, resp) {
		return
	}
	ctx, cancel := r.WithReadTimeout(ctx)
	defer cancel()
	client, use := r.Data.Client, tfbase.Use{Capability: "sdn_apply", Action: "apply the SDN configuration"}
	if !use.Check(ctx, client, diags) {
		return
	}
	explain.AddError(diags, "read the pending SDN changes", expectPendingVNets(ctx, client))
	pending := privateShown.Get(ctx, req.Private, diags)
	if isCreation {
		pending = r.recordPending(ctx, resp)
	}
	own, others := r.ownerOf(ctx, privateObjects.Get(ctx, req.Private, diags), plan.Triggers).split(pending)
	if isTriggered || len(own) > 0 || objects.PlansStagedChanges(client) || mayBeSet(plan.ApplyWaiting) {
		r.checkActivation(ctx, plan, others, diags)
	}
	if isCreation {
		// The repeated plan of a create gets nothing of the first one, but the CLI compares their values.
		plan.PendingAtCreation = pendingAtCreation(ctx, plan, others)
		diags.Append(resp.Plan.Set(ctx, &plan)...)
	}
}

// changesTriggers reports whether the run changes an object in triggers. Its planned value is the one in the state of this
// resource if the run corrects drift, or reverts a change whose apply has failed.
func (r *Resource) changesTriggers(ctx context.Context, triggers types.Dynamic) bool {
	return r.Ready() && slices.ContainsFunc(r.objectsIn(ctx, triggers), func(object string) bool { return objects.PlansChangeOf(r.Data.Client, object) })
}

// mayBeSet is true for an unknown value too, because the apply repeats the plan with it.
func mayBeSet(option types.Bool) bool { return option.ValueBool() || option.IsUnknown() }

func pendingAtCreation(ctx context.Context, plan model, others []change) types.List {
	switch {
	case len(others) == 0 || !mayBeSet(plan.ApplyWaiting):
		return types.ListNull(types.StringType)
	case plan.ApplyWaiting.IsUnknown():
		return types.ListUnknown(types.StringType)
	}
	texts, _ := types.ListValueFrom(ctx, types.StringType, textsOf(others)) // Strings always convert.
	return texts
}

// planDestroy checks the activation of this configuration's deletions. Without one, a destroy does nothing.
func (r *Resource) planDestroy(ctx context.Context, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	ctx, cancel := r.WithReadTimeout(ctx)
	defer cancel()
	diags, client := &resp.Diagnostics, r.Data.Client
	state := tfbase.Get[model](ctx, req.State, diags)
	own, others := r.ownerOf(ctx, privateObjects.Get(ctx, req.Private, diags), state.Triggers).split(r.recordPending(ctx, resp))
	activates := func() bool {
		return objects.PlansStagedChanges(client) || state.ApplyWaiting.ValueBool() || slices.ContainsFunc(own, func(each change) bool { return each.is(deleted) })
	}
	// The CLI plans the resources of removed blocks at the same time.
	if activates() || (len(others) > 0 && r.Data.Run().Await(ctx, activates)) {
		r.checkActivation(ctx, state, others, diags)
	}
}

// checkActivation rejects a plan whose apply would activate the changes of others, or cut something off.
func (r *Resource) checkActivation(ctx context.Context, m model, others []change, diags *diag.Diagnostics) {
	client := r.Data.Client
	if mayBeSet(m.ApplyWaiting) {
		warnOfOthers(client, others, diags)
	} else {
		// The plan of an interface decides on the pending changes of its node, and its apply may come first.
		isLeftToInterface := func(each change) bool {
			return each.isOfNode() && r.Data.Run().Await(ctx, func() bool {
				return netreload.IsAccepted(client, each.Node) || len(client.View.PlannedInterfaces(each.Node)) > 0
			})
		}
		refuseOthers(slices.DeleteFunc(slices.Clone(others), isLeftToInterface), diags)
	}
	if diags.HasError() {
		return
	}
	nodes, err := onlineNodes(ctx, client)
	explain.AddError(diags, "list the nodes", err)
	lockoutCheck{client: client, diags: diags, allowsLockout: mayBeSet(m.AllowLockout), isPlan: true}.run(ctx, nodes)
}

func refuseOthers(others []change, diags *diag.Diagnostics) {
	if len(others) == 0 {
		return
	}
	diags.AddError("Cannot apply the SDN configuration: it would activate pending changes of others",
		"Proxmox VE applies all pending changes of the SDN and of the nodes' interfaces at once. Nothing was activated. Apply or take back the changes below in "+
			"the web interface, under Datacenter > SDN or under System > Network of the node, and plan again. If this configuration manages one of these "+
			"objects, add its resource to triggers. To activate them too, or if that resource depends on this one, set apply_waiting = true; before a destroy, apply that setting first.\n  "+
			strings.Join(textsOf(others), "\n  "))
}

// warnOfOthers names the changes of others that apply_waiting activates.
func warnOfOthers(client *proxmox.Client, others []change, diags *diag.Diagnostics) {
	if len(others) == 0 {
		return
	}
	for _, each := range others {
		if each.isOfNode() {
			netreload.Accept(client, each.Node)
		}
	}
	diags.AddWarning("Applying the SDN activates pending changes of others",
		"Because of apply_waiting, the changes below are activated too. The plan has not checked whether those of interfaces cut a node off. To avoid that, "+
			"take them back under Datacenter > SDN or under System > Network of the node, and plan again.\n  "+strings.Join(textsOf(others), "\n  "))
}

// recordPending reads the pending changes, and records that the plan has seen them. That includes those of objects that
// the run changes, because the apply of a destroy or replacement begins before it has planned these again.
func (r *Resource) recordPending(ctx context.Context, resp *resource.ModifyPlanResponse) []change {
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
