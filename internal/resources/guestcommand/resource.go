package guestcommand

import (
	"context"
	"errors"
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/lifecycle/agent"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
)

var (
	_ resource.ResourceWithConfigure      = (*Resource)(nil)
	_ resource.ResourceWithValidateConfig = (*Resource)(nil)
	_ resource.ResourceWithModifyPlan     = (*Resource)(nil)
)

// Resource implements proxmox_guest_command.
type Resource struct{ tfbase.ResourceBase }

// New returns the resource.
func New() resource.Resource { return &Resource{tfbase.ResourceBase{Name: "guest_command"}} }

// Create runs the command, unless it replaces a tainted one whose result is unknown.
func (r *Resource) Create(ctx context.Context, req resource.CreateRequest, resp *resource.CreateResponse) {
	diags := &resp.Diagnostics
	input := tfbase.WriteOnlyOf(ctx, req.Config, diags).Text(path.Root("input")).ValueString()
	plan, client := tfbase.Begin[model](ctx, r.Data, req.Plan, diags)
	if client == nil {
		return
	}
	r.Data.Run().RecordApplying()
	ctx, cancel := plan.withTimeout(ctx)
	defer cancel()
	now, err := plan.installation(ctx, client)
	switch tainted, wasDeleted := deletedRuns.Get(r.Data.Facts, plan.request()); {
	case wasDeleted && (err != nil || now == tainted.Installation.ValueString()):
		plan.addRepeatError(diags)
		plan.outcome = tainted
	case err != nil:
		plan.addError(err, "", diags)
		return
	case r.mayHaveRun(plan.runIn(now)):
		plan.addRepeatError(diags)
		return // Without a new state, create_before_destroy keeps the tainted one.
	case !plan.run(ctx, client, input, remedyTainted, diags):
		return
	}
	if plan.isUnknown() {
		r.noteUnknown(plan.vmid(), plan.lastRun(), diags)
	}
	diags.Append(resp.State.Set(context.WithoutCancel(ctx), &plan)...)
}

// run runs the command and records its outcome. It reports whether the command may have started.
// unknown is the remedy for an unknown result.
func (m *model) run(ctx context.Context, client *proxmox.Client, input, unknown string, diags *diag.Diagnostics) bool {
	var result agent.CommandResult
	guest, own, err := agent.FindVM(ctx, client, m.vmid(), "")
	if err == nil {
		result, err = agent.RunCommand(ctx, client, guest, agent.GuestCommand{Arguments: m.words(), Input: input, Own: own})
	}
	m.addError(err, unknown, diags)
	if err != nil && !isUnknown(err) {
		return false
	}
	m.outcome = outcomeOf(result, diags)
	if m.failed() {
		m.addFailure(result.Exit, input, "Its output may contain secrets. It is in stdout and stderr of the state, which `terraform show -json` prints; "+
			"show_output = true adds it to this error. The next apply runs the command again.", diags)
	}
	return true
}

// installation reads which system the VM has now.
func (m *model) installation(ctx context.Context, client *proxmox.Client) (string, error) {
	_, own, err := agent.FindVM(ctx, client, m.vmid(), "")
	if err != nil {
		return "", err
	}
	return agent.InstallationOf(own.Config()), nil
}

// refreshInstallation is like [model.installation], but makes no call for a VM that this run has
// refreshed.
func (m *model) refreshInstallation(ctx context.Context, client *proxmox.Client) (string, error) {
	if listed, there, _ := client.View.Guest(ctx, m.vmid()); there && listed.Type == string(guestconfig.KindVM) { // The full read reports any error.
		if config, err := client.View.VMConfig(ctx, listed.Node, m.vmid()); err == nil && agent.InstallationOf(config) != "" {
			return agent.InstallationOf(config), nil
		}
	}
	return m.installation(ctx, client)
}

// Read checks that the VM still has the system in which the command ran. It does not use the agent.
func (r *Resource) Read(ctx context.Context, req resource.ReadRequest, resp *resource.ReadResponse) {
	diags := &resp.Diagnostics
	state, client := tfbase.Begin[model](ctx, r.Data, req.State, diags)
	if client == nil || r.Data.KeepsState(ctx, diags) {
		return
	}
	ctx, cancel := r.WithReadTimeout(ctx)
	defer cancel()
	now, err := state.refreshInstallation(ctx, client)
	switch {
	case proxmox.HasOwnership(err, proxmox.Gone), errors.Is(err, agent.ErrContainerAgent):
		resp.State.RemoveResource(ctx)
		return
	case err != nil:
		// That includes a VM without a marker, which may only have lost it.
		r.Data.WarnNotRefreshed(diags, fmt.Sprintf("VM %d, in which a command ran", state.vmid()), err)
	case now != state.Installation.ValueString():
		privateOutdated.Set(ctx, resp.Private, true, diags)
		if agent.Precedes(now, state.Installation.ValueString()) {
			privateRewound.Set(ctx, resp.Private, true, diags)
		}
		return
	default:
		privateOutdated.Drop(ctx, resp.Private, diags)
	}
	if state.isUnknown() {
		r.noteUnknown(state.vmid(), state.lastRun(), &resp.Diagnostics)
	}
}

// Update runs the command again if the plan allows that and it is still needed.
func (r *Resource) Update(ctx context.Context, req resource.UpdateRequest, resp *resource.UpdateResponse) {
	diags := &resp.Diagnostics
	input := tfbase.WriteOnlyOf(ctx, req.Config, diags).Text(path.Root("input")).ValueString()
	state := tfbase.Get[model](ctx, req.State, diags)
	plan, client := tfbase.Begin[model](ctx, r.Data, req.Plan, diags)
	if client == nil {
		return
	}
	r.Data.Run().RecordApplying()
	ctx, cancel := plan.withTimeout(ctx)
	defer cancel()
	runs := plan.ExitCode.IsUnknown()
	rewound := privateRewound.Get(ctx, req.Private, diags)
	mayBeDone := !rewound && !state.failed() && plan.asksTheSame(state)
	if runs && mayBeDone {
		now, err := plan.installation(ctx, client)
		if err != nil {
			plan.addError(err, "", diags)
			return
		}
		runs = now != state.Installation.ValueString()
	}
	plan.outcome = state.outcome
	if runs && !plan.run(ctx, client, input, remedyKept, diags) {
		return
	}
	ctx = context.WithoutCancel(ctx)
	privateOutdated.Drop(ctx, resp.Private, diags)
	privateRewound.Drop(ctx, resp.Private, diags)
	diags.Append(resp.State.Set(ctx, &plan)...)
}

// Delete runs nothing. It keeps a tainted command with an unknown result from being repeated.
func (r *Resource) Delete(ctx context.Context, req resource.DeleteRequest, resp *resource.DeleteResponse) {
	state := tfbase.Get[model](ctx, req.State, &resp.Diagnostics)
	untainted := plannedUntainted.Get(ctx, req.Private, &resp.Diagnostics)
	destroyed := plannedDestroyed.Get(ctx, req.Private, &resp.Diagnostics)
	if !r.Ready() || !state.isUnknown() {
		return
	}
	if !untainted || destroyed {
		deletedRuns.Put(r.Data.Facts, state.request(), state.outcome)
	}
	if untainted || destroyed {
		r.forgetUnknown(state.lastRun())
	} else {
		r.noteUnknown(state.vmid(), state.lastRun(), &resp.Diagnostics) // The apply may end before the create.
	}
}
