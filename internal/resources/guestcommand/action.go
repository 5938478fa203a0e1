package guestcommand

import (
	"context"
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/action"
	"github.com/hashicorp/terraform-plugin-framework/action/schema"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/lifecycle/agent"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

var (
	_ action.ActionWithConfigure      = (*commandAction)(nil)
	_ action.ActionWithValidateConfig = (*commandAction)(nil)
	_ action.ActionWithModifyPlan     = (*commandAction)(nil)
)

type commandAction struct{ tfbase.ActionBase }

// actionModel is the action's configuration.
type actionModel struct {
	arguments

	UID types.String `tfsdk:"uid"`
}

// NewAction returns the proxmox_guest_command action.
func NewAction() action.Action { return &commandAction{tfbase.ActionBase{Name: "guest_command"}} }

// Schema describes the action.
func (c *commandAction) Schema(_ context.Context, _ action.SchemaRequest, resp *action.SchemaResponse) {
	resp.Schema = schema.Schema{
		MarkdownDescription: "Runs a command in a VM through the guest agent, without SSH.\n\n" + docLimits +
			" After a lost response or a timeout the command is not sent again: the action fails, and reports that the result is unknown.",
		Attributes: map[string]schema.Attribute{
			"vmid": schema.Int64Attribute{Required: true, Validators: []validator.Int64{validators.VMID()}, MarkdownDescription: docVMID},
			"uid": schema.StringAttribute{
				Optional: true, MarkdownDescription: "The `uid` attribute of the `proxmox_vm`. If set, the action fails when another guest has the VMID.",
			},
			"command": schema.ListAttribute{Required: true, ElementType: types.StringType, Validators: commandValidators(), MarkdownDescription: docCommand},
			"input":   schema.StringAttribute{Optional: true, WriteOnly: true, MarkdownDescription: docInput},
			"timeout": schema.StringAttribute{Optional: true, Validators: []validator.String{validators.Duration()}, MarkdownDescription: docTimeout},
			"show_output": schema.BoolAttribute{
				Optional: true, MarkdownDescription: "Whether to print the last 4 KiB of the command's output, which may contain secrets. Defaults to `false`.",
			},
		},
	}
}

// ValidateConfig checks the limits.
func (c *commandAction) ValidateConfig(ctx context.Context, req action.ValidateConfigRequest, resp *action.ValidateConfigResponse) {
	m := tfbase.Get[actionModel](ctx, req.Config, &resp.Diagnostics)
	m.validate(&resp.Diagnostics)
}

// ModifyPlan checks the guest and the privileges.
func (c *commandAction) ModifyPlan(ctx context.Context, req action.ModifyPlanRequest, resp *action.ModifyPlanResponse) {
	m := tfbase.Get[actionModel](ctx, req.Config, &resp.Diagnostics)
	if !c.Ready() || resp.Diagnostics.HasError() {
		return
	}
	ctx, cancel := c.WithReadTimeout(ctx)
	defer cancel()
	m.check(ctx, c.Data, m.UID.ValueString(), &resp.Diagnostics)
}

// Invoke runs the command.
func (c *commandAction) Invoke(ctx context.Context, req action.InvokeRequest, resp *action.InvokeResponse) {
	diags := &resp.Diagnostics
	m := tfbase.Get[actionModel](ctx, req.Config, diags)
	// The CLI does not validate values again that were unknown in the plan.
	m.validate(diags)
	client := c.Client(diags)
	if diags.HasError() {
		return
	}
	ctx, cancel := m.withTimeout(ctx)
	defer cancel()
	var result agent.CommandResult
	input := m.Input.ValueString()
	guest, own, err := agent.FindVM(ctx, client, m.vmid(), m.UID.ValueString())
	if err == nil {
		result, err = agent.RunCommand(ctx, client, guest, agent.GuestCommand{Arguments: m.words(), Input: input, Own: own})
	}
	switch say := tfbase.Progress(resp); {
	case err != nil:
		m.addError(err, "Check in the guest whether it ran before you invoke the action again.", diags)
	case result.Exit.Code != 0:
		m.addFailure(result.Exit, input, "Its output may contain secrets. To see it, set show_output = true.", diags)
	case m.ShowOutput.ValueBool():
		say(showOutput(result.Exit, input))
		fallthrough
	default:
		say(fmt.Sprintf("the command in VM %d exited with code 0", m.vmid()))
	}
}
