// Package power implements the actions proxmox_vm_power and proxmox_container_power.
package power

import (
	"context"
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/action"
	"github.com/hashicorp/terraform-plugin-framework/action/schema"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/fenceconfig"
	"terraform-provider-proxmox/internal/fencing"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

// powerAction is the common implementation for both kinds of guest.
type powerAction struct {
	tfbase.ActionBase
	*kind
}

var (
	_ action.ActionWithConfigure  = (*powerAction)(nil)
	_ action.ActionWithModifyPlan = (*powerAction)(nil)
)

// kind is the part that is specific to VMs or containers.
type kind struct {
	// guest is the noun used in messages.
	guest string
	docs  map[string]string
	// foreign is set if the action has a foreign attribute.
	foreign bool
	command func(context.Context, *proxmox.Client, lifecycle.PowerCommand) error
}

// Command is the configuration common to both actions.
type Command struct {
	Command         types.String `tfsdk:"command"`
	VMID            types.Int64  `tfsdk:"vmid"`
	UID             types.String `tfsdk:"uid"`
	ShutdownTimeout types.String `tfsdk:"shutdown_timeout"`
	ForceStop       types.Bool   `tfsdk:"force_stop"`
	Timeout         types.String `tfsdk:"timeout"`
}

// Schema describes the action.
func (a *powerAction) Schema(_ context.Context, _ action.SchemaRequest, resp *action.SchemaResponse) {
	duration := func(doc string) schema.Attribute {
		return schema.StringAttribute{Optional: true, MarkdownDescription: doc, Validators: []validator.String{validators.Duration()}}
	}
	resp.Schema = schema.Schema{
		MarkdownDescription: a.docs[""],
		Attributes: map[string]schema.Attribute{
			"command": schema.StringAttribute{
				Required: true, Validators: []validator.String{stringvalidator.OneOf(lifecycle.PowerVerbs()...)}, MarkdownDescription: a.docs["command"],
			},
			"vmid":             schema.Int64Attribute{Required: true, Validators: []validator.Int64{validators.VMID()}, MarkdownDescription: a.docs["vmid"]},
			"uid":              schema.StringAttribute{Optional: true, MarkdownDescription: a.docs["uid"]},
			"shutdown_timeout": duration("How long the " + a.guest + " may take to shut down. Defaults to `3m`."),
			"force_stop":       schema.BoolAttribute{Optional: true, MarkdownDescription: a.docs["force_stop"]},
			"timeout":          duration(a.docs["timeout"]),
		},
	}
	if a.foreign {
		resp.Schema.Attributes["foreign"] = schema.BoolAttribute{Optional: true, MarkdownDescription: a.docs["foreign"]}
	}
}

// ModifyPlan rejects a guest outside the range or the fence scope.
func (a *powerAction) ModifyPlan(ctx context.Context, req action.ModifyPlanRequest, resp *action.ModifyPlanResponse) {
	config, foreign := a.read(ctx, req.Config, &resp.Diagnostics)
	hasUnknownTarget := config.VMID.IsUnknown() || foreign.IsUnknown()
	if !a.Ready() || resp.Diagnostics.HasError() || hasUnknownTarget {
		return
	}
	if foreign.ValueBool() {
		target := fenceconfig.Request{Action: types.StringValue(string(fencing.Stop)), VMID: config.VMID, Foreign: foreign}
		target.CheckScope(a.Data.Client.FenceScope(), &resp.Diagnostics)
		return
	}
	if a.Data.RequireVMIDRange(&resp.Diagnostics) && !a.Data.VMIDRange.Contains(int(config.VMID.ValueInt64())) {
		resp.Diagnostics.AddAttributeError(path.Root("vmid"), fmt.Sprintf("VMID %d is outside the range of managed guests", config.VMID.ValueInt64()),
			fmt.Sprintf("The provider only manages a %s if it is inside vmid_range, %s.", a.guest, a.Data.VMIDRange))
	}
}

// Invoke runs the command.
func (a *powerAction) Invoke(ctx context.Context, req action.InvokeRequest, resp *action.InvokeResponse) {
	config, foreign := a.read(ctx, req.Config, &resp.Diagnostics)
	client := a.Client(&resp.Diagnostics)
	if resp.Diagnostics.HasError() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, fenceconfig.Duration(config.Timeout, fenceconfig.DefaultTimeout))
	defer cancel()
	command := lifecycle.PowerCommand{
		Verb: lifecycle.PowerVerb(config.Command.ValueString()), VMID: int(config.VMID.ValueInt64()), UID: config.UID.ValueString(), AllowUnmanaged: foreign.ValueBool(),
		ShutdownTimeout: fenceconfig.Duration(config.ShutdownTimeout, lifecycle.DefaultShutdownTimeout.String()),
		ForceStop:       config.ForceStop.ValueBool(), Progress: tfbase.Progress(resp),
	}
	var err error
	if command.Node, err = client.View.Locate(ctx, command.VMID); err == nil {
		err = a.command(ctx, client, command)
	}
	explain.AddError(&resp.Diagnostics, fmt.Sprintf("%s %s %d", command.Verb, a.guest, command.VMID), err)
}

// read reads the configuration, including foreign if the action has it.
func (a *powerAction) read(ctx context.Context, from tfsdk.Config, diags *diag.Diagnostics) (Command, types.Bool) {
	if !a.foreign {
		var config Command
		diags.Append(from.Get(ctx, &config)...)
		return config, types.BoolNull()
	}
	var config struct {
		Command
		Foreign types.Bool `tfsdk:"foreign"`
	}
	diags.Append(from.Get(ctx, &config)...)
	return config.Command, config.Foreign
}
