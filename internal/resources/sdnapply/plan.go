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
	"terraform-provider-proxmox/internal/tfbase/handover"
	"terraform-provider-proxmox/internal/tfbase/run"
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
	isCertain := state.ApplyWaiting.ValueBool() || slices.ContainsFunc(own, func(each change) bool { return each.is(deleted) })
	switch followsObjects := r.Data.PlansDestroy(ctx); {
	case isCertain, followsObjects && objects.PlansStagedChanges(client):
		r.checkActivation(ctx, state, others, diags)
	case !followsObjects && !handover.IsRepeated(ctx):
		r.warnOfActivation(ctx, state, others, diags)
	}
}

// warnOfActivation is for a removed block. The CLI plans the other removed blocks before or after it, so the apply decides.
func (r *Resource) warnOfActivation(ctx context.Context, m model, others []change, diags *diag.Diagnostics) {
	client := r.Data.Client
	var found diag.Diagnostics
	refuseOthers(slices.DeleteFunc(others, func(each change) bool { return each.isSettled(client) }), "", &found)
	if objects.PlansStagedChanges(client) {
		nodes, _ := onlineNodes(ctx, client) // Reading the pending changes has reported an error.
		lockoutCheck{client: client, diags: &found, allowsLockout: m.AllowLockout.ValueBool(), isPlan: true}.run(ctx, nodes)
	}
	for _, each := range found.Errors() {
		diags.AddWarning("The apply fails if it has to activate a deletion in the SDN", each.Summary()+". "+each.Detail())
	}
	diags.Append(found.Warnings()...)
}

// checkActivation rejects a plan whose apply would activate the changes of others, or cut something off.
func (r *Resource) checkActivation(ctx context.Context, m model, others []change, diags *diag.Diagnostics) {
	client := r.Data.Client
	ofObjects := slices.DeleteFunc(slices.Clone(others), change.isOfNode)
	switch {
	case mayBeSet(m.ApplyWaiting):
		warnOfOthers(ctx, client, m, others, diags)
	case len(ofObjects) > 0:
		refuseOthers(others, "", diags)
	default:
		r.leaveNodesToApply(ctx, others, diags)
	}
	if diags.HasError() {
		return
	}
	nodes, err := onlineNodes(ctx, client)
	explain.AddError(diags, "list the nodes", err)
	lockoutCheck{client: client, data: r.Data, diags: diags, allowsLockout: mayBeSet(m.AllowLockout), isPlan: true}.run(ctx, nodes)
}

// leaveNodesToApply warns of the pending changes of nodes, which the resource of an interface may yet activate.
func (r *Resource) leaveNodesToApply(ctx context.Context, changes []change, diags *diag.Diagnostics) {
	client := r.Data.Client
	unsettled := func() []change {
		return slices.DeleteFunc(slices.Clone(changes), func(each change) bool { return each.isSettled(client) })
	}
	left := unsettled()
	if len(left) == 0 {
		return
	}
	obstacle := run.Obstacle{Summary: othersSummary, Detail: describeOthers(left), IsLifted: func() bool { return len(unsettled()) == 0 }}
	r.Data.Run().RecordObstacle(obstacle)
	if !handover.IsRepeated(ctx) {
		diags.AddWarning(netreload.WaitingSummary, obstacle.Detail+"\n\n"+netreload.WaitingAdvice)
	}
}

const othersSummary = "Cannot apply the SDN configuration: it would activate pending changes of others"

// refuseOthers adds an error if there are changes. The note ends its detail.
func refuseOthers(others []change, note string, diags *diag.Diagnostics) {
	if len(others) > 0 {
		diags.AddError(othersSummary, describeOthers(others)+note)
	}
}

func describeOthers(others []change) string {
	return "Proxmox VE applies all pending changes of the SDN and of the nodes' interfaces at once. Nothing was activated. Apply or take back the changes below in " +
		"the web interface, under Datacenter > SDN or under System > Network of the node, and plan again. If this configuration manages one of these " +
		"objects, add its resource to triggers. To activate them too, or if that resource depends on this one, set apply_waiting = true; before a destroy, apply that setting first.\n  " +
		strings.Join(textsOf(others), "\n  ")
}

// warnOfOthers names the changes of others that apply_waiting activates.
func warnOfOthers(ctx context.Context, client *proxmox.Client, m model, others []change, diags *diag.Diagnostics) {
	if len(others) == 0 {
		return
	}
	var ofNodes []netreload.Waiting
	for _, each := range others {
		if each.isOfNode() {
			netreload.Settle(client, each.Node)
			ofNodes = append(ofNodes, each.waiting())
		}
	}
	if len(ofNodes) > 0 && m.ApplyWaiting.ValueBool() {
		netreload.Accept(ctx, netreload.AllNodes, ofNodes...)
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
