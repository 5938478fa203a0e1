// Package fence implements the proxmox_fence action, which performs and verifies a fence once and
// keeps no state.
package fence

import (
	"context"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework-validators/setvalidator"
	"github.com/hashicorp/terraform-plugin-framework/action"
	"github.com/hashicorp/terraform-plugin-framework/action/schema"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/fenceconfig"
	"terraform-provider-proxmox/internal/fencing"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

type fenceAction struct{ tfbase.ActionBase }

var (
	_ action.ActionWithConfigure      = (*fenceAction)(nil)
	_ action.ActionWithValidateConfig = (*fenceAction)(nil)
	_ action.ActionWithModifyPlan     = (*fenceAction)(nil)
)

// New returns the action.
func New() action.Action {
	return &fenceAction{tfbase.ActionBase{Name: "fence"}}
}

// Schema describes the action.
func (a *fenceAction) Schema(_ context.Context, _ action.SchemaRequest, resp *action.SchemaResponse) {
	text := func(name string, v ...validator.String) schema.StringAttribute {
		return schema.StringAttribute{Optional: true, MarkdownDescription: fenceconfig.Docs[name], Validators: v}
	}
	flag := func(name string) schema.Attribute {
		return schema.BoolAttribute{Optional: true, MarkdownDescription: fenceconfig.Docs[name]}
	}
	required := func(s schema.StringAttribute) schema.Attribute {
		s.Optional, s.Required = false, true
		return s
	}
	resp.Schema = schema.Schema{
		MarkdownDescription: "Fences a VM or a node once: stops the VM, disconnects its network, or stops all guests of the node, and verifies the result.\n\n" +
			"The resource `proxmox_fence_action` does the same and keeps the result in the Terraform state. Both check their preconditions before they stop anything.",
		Attributes: map[string]schema.Attribute{
			"action": required(text("action", fenceconfig.ActionNames())),
			"node":   required(text("node", validators.NodeName())),
			"vmid":   schema.Int64Attribute{Optional: true, MarkdownDescription: fenceconfig.Docs["vmid"], Validators: []validator.Int64{validators.VMID()}},
			"uid":    text("uid"),
			"nics": schema.SetAttribute{
				Optional: true, ElementType: types.StringType, MarkdownDescription: fenceconfig.Docs["nics"],
				Validators: []validator.Set{setvalidator.SizeAtLeast(1), setvalidator.ValueStringsAre(validators.Slot(guestconfig.NetworkSlots))},
			},
			"attestation":     text("attestation"),
			"foreign":         flag("foreign"),
			"timeout":         text("timeout", validators.Duration()),
			"guest_timeout":   text("guest_timeout", validators.Duration()),
			"require_durable": flag("require_durable"),
			"precondition": schema.SingleNestedAttribute{
				Optional: true, MarkdownDescription: fenceconfig.Docs["precondition"],
				Attributes: map[string]schema.Attribute{
					"replication": schema.SingleNestedAttribute{
						Optional: true, MarkdownDescription: fenceconfig.Docs["replication"],
						Attributes: map[string]schema.Attribute{"job": required(text("job")), "max_lag": text("max_lag", validators.Duration())},
					},
				},
			},
		},
	}
}

// ValidateConfig rejects attributes that do not apply to the action.
func (a *fenceAction) ValidateConfig(ctx context.Context, req action.ValidateConfigRequest, resp *action.ValidateConfigResponse) {
	config := tfbase.Get[fenceconfig.Request](ctx, req.Config, &resp.Diagnostics)
	if !resp.Diagnostics.HasError() {
		config.Check(&resp.Diagnostics)
	}
}

// ModifyPlan rejects a fence that the fence scope or the token does not allow.
func (a *fenceAction) ModifyPlan(ctx context.Context, req action.ModifyPlanRequest, resp *action.ModifyPlanResponse) {
	config := tfbase.Get[fenceconfig.Request](ctx, req.Config, &resp.Diagnostics)
	if a.Ready() && !resp.Diagnostics.HasError() {
		config.CheckScope(a.Data.Client.FenceScope(), &resp.Diagnostics)
	}
	if a.Ready() && !resp.Diagnostics.HasError() {
		config.CheckTarget(ctx, a.Data.Client, &resp.Diagnostics, func(diags *diag.Diagnostics) { config.CheckPrivileges(ctx, a.Data.Client, diags) })
	}
}

// Invoke performs the fence and reports each step.
func (a *fenceAction) Invoke(ctx context.Context, req action.InvokeRequest, resp *action.InvokeResponse) {
	config, client := tfbase.Begin[fenceconfig.Request](ctx, a.Data, req.Config, &resp.Diagnostics)
	if client == nil {
		return
	}
	f := config.Fence(ctx, &resp.Diagnostics)
	f.Progress = tfbase.Progress(resp)
	ctx, cancel := config.WithTimeout(ctx)
	defer cancel()
	proof, before, err := fencing.Fence(ctx, client, f)
	fenceconfig.WarnHAStateChanged(before, &resp.Diagnostics)
	if err != nil {
		explain.AddError(&resp.Diagnostics, fenceconfig.Describe(f), err)
		return
	}
	f.Progress("fence state: " + string(proof.State))
	if proof.State == fencing.Attested {
		resp.Diagnostics.AddWarning(fenceconfig.AttestedSummary, strings.Join(proof.Reasons, "\n"))
	} else if proof.State != fencing.Fenced {
		resp.Diagnostics.AddWarning("The fence may not be in effect, or may not last: its state is "+string(proof.State), strings.Join(proof.Reasons, "\n"))
	}
}
