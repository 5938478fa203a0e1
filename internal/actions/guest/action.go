// Package guest implements the actions on managed VMs and containers: proxmox_backup,
// proxmox_migrate, proxmox_rollback and proxmox_snapshot.
package guest

import (
	"context"
	"fmt"
	"maps"
	"strconv"

	"github.com/hashicorp/terraform-plugin-framework/action"
	"github.com/hashicorp/terraform-plugin-framework/action/schema"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/fenceconfig"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

var (
	_ action.ActionWithConfigure  = (*guestAction)(nil)
	_ action.ActionWithModifyPlan = (*guestAction)(nil)
)

// guestAction is the common implementation of the actions.
type guestAction struct {
	tfbase.ActionBase
	*operation
}

// operation is the part that is specific to one action.
type operation struct {
	// verb names the operation in errors. doc is the action's description.
	verb, doc string
	// timeout is the default timeout.
	timeout    string
	attributes map[string]schema.Attribute
	// validate checks the configuration without the cluster. It may be nil.
	validate func(ctx context.Context, config tfsdk.Config, diags *diag.Diagnostics)
	// uses returns the capabilities that the token needs. guest is nil while it is unknown.
	uses func(ctx context.Context, config tfsdk.Config, guest *proxmox.Guest) []tfbase.Use
	// check runs the action's plan-time checks. It may be nil.
	check func(ctx context.Context, client *proxmox.Client, config tfsdk.Config, guest proxmox.Guest, diags *diag.Diagnostics)
	// run gets an unused proof of ownership.
	run func(ctx context.Context, client *proxmox.Client, config tfsdk.Config, guest proxmox.Guest, own *proxmox.Owned, say func(string)) error
	// failed records a failure for the rest of the run, unless the guest does not exist. It may be nil.
	failed func(data *tfbase.ProviderData, vmid int)
}

// Schema describes the action.
func (a *guestAction) Schema(_ context.Context, _ action.SchemaRequest, resp *action.SchemaResponse) {
	attributes := map[string]schema.Attribute{
		"vmid": schema.Int64Attribute{
			Required: true, Validators: []validator.Int64{validators.VMID()}, MarkdownDescription: "The VMID of the VM or container, which must be inside the provider's `vmid_range`.",
		},
		"uid": schema.StringAttribute{
			Optional: true, MarkdownDescription: "The `uid` attribute of the guest's `proxmox_vm` or `proxmox_container`. If set, the action fails when another guest has the VMID. If " +
				"omitted, any guest managed by this provider is accepted.",
		},
		"timeout": schema.StringAttribute{
			Optional: true, Validators: []validator.String{validators.Duration()}, MarkdownDescription: fmt.Sprintf("The timeout of the whole action. Defaults to `%s`.", a.timeout),
		},
	}
	maps.Copy(attributes, a.attributes)
	resp.Schema = schema.Schema{MarkdownDescription: a.doc, Attributes: attributes}
}

// stringAttr returns a string attribute, or "" if it is null or unknown.
func stringAttr(ctx context.Context, config tfsdk.Config, name string) string {
	var value types.String
	config.GetAttribute(ctx, path.Root(name), &value)
	return value.ValueString()
}

// boolAttr returns a boolean attribute.
func boolAttr(ctx context.Context, config tfsdk.Config, name string) bool {
	var value types.Bool
	config.GetAttribute(ctx, path.Root(name), &value)
	return value.ValueBool()
}

// vmid returns the VMID, or 0 while it is unknown.
func vmid(ctx context.Context, config tfsdk.Config, diags *diag.Diagnostics) int {
	var value types.Int64
	diags.Append(config.GetAttribute(ctx, path.Root("vmid"), &value)...)
	return int(value.ValueInt64())
}

// ModifyPlan rejects an action that the token, the range or the guest does not allow. A missing
// guest is accepted, because the same run may create it before the action is invoked.
func (a *guestAction) ModifyPlan(ctx context.Context, req action.ModifyPlanRequest, resp *action.ModifyPlanResponse) {
	diags := &resp.Diagnostics
	id := vmid(ctx, req.Config, diags)
	if a.validate != nil {
		a.validate(ctx, req.Config, diags)
	}
	canCheck := a.Ready() && !diags.HasError() && id != 0
	if !canCheck || !a.Data.RequireVMIDRange(diags) {
		return
	}
	if !a.Data.VMIDRange.Contains(id) {
		diags.AddAttributeError(path.Root("vmid"), fmt.Sprintf("VMID %d is outside the range of managed guests", id),
			fmt.Sprintf("The provider only manages guests inside its vmid_range, %s.", a.Data.VMIDRange))
		return
	}
	ctx, cancel := a.WithReadTimeout(ctx)
	defer cancel()
	found, err := lifecycle.FindForPlan(ctx, a.Data.Client, id, stringAttr(ctx, req.Config, "uid"))
	if proxmox.HasOwnership(err, proxmox.Gone) {
		return
	}
	if err != nil {
		explain.AddAttributeError(diags, path.Root("vmid"), fmt.Sprintf("%s guest %d", a.verb, id), err)
		return
	}
	for _, use := range a.uses(ctx, req.Config, &found) {
		if use.Scope == nil {
			use.Scope = privileges.Scope{}
		}
		use.Scope["vmid"] = []string{strconv.Itoa(id)}
		use.Check(ctx, a.Data.Client, diags)
	}
	if a.check != nil && !diags.HasError() {
		a.check(ctx, a.Data.Client.Planned(), req.Config, found, diags)
	}
}

// Invoke runs the action and reports its progress.
func (a *guestAction) Invoke(ctx context.Context, req action.InvokeRequest, resp *action.InvokeResponse) {
	diags := &resp.Diagnostics
	id := vmid(ctx, req.Config, diags)
	client := a.Client(diags)
	if diags.HasError() {
		return
	}
	var timeout types.String
	diags.Append(req.Config.GetAttribute(ctx, path.Root("timeout"), &timeout)...)
	ctx, cancel := context.WithTimeout(ctx, fenceconfig.Duration(timeout, a.timeout))
	defer cancel()
	found, own, err := lifecycle.FindOwned(ctx, client, id, stringAttr(ctx, req.Config, "uid"))
	if err == nil {
		err = a.run(ctx, client, req.Config, found, own, tfbase.Progress(resp))
	}
	if err == nil {
		return
	}
	explain.AddError(diags, fmt.Sprintf("%s guest %d", a.verb, id), err)
	if a.failed != nil && !proxmox.HasOwnership(err, proxmox.Gone) {
		a.failed(a.Data, id)
	}
}
