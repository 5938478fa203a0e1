package snapshot

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/tfbase"
)

// planExisting plans what forces the replacement of a snapshot, and reports whether the run replaces its guest. If that
// keeps its VMID, an update takes the snapshot again; see [tfbase.Reapply] for the reason.
func (r *Resource) planExisting(ctx context.Context, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) (isGuestReplaced bool) {
	diags := &resp.Diagnostics
	r.AddDeferredWarnings(ctx, diags)
	config, state := tfbase.Get[model](ctx, req.Config, diags), tfbase.Get[model](ctx, req.State, diags)
	if diags.HasError() {
		return false
	}
	replaceIfChanged := func(name string, configured, prior attr.Value) {
		if !configured.IsNull() && !configured.Equal(prior) {
			resp.RequiresReplace.Append(path.Root(name))
		}
	}
	replaceIfChanged("vmid", config.VMID, state.VMID)
	replaceIfChanged("name", config.Name, state.Name)
	replaceIfChanged("include_ram", config.IncludeRAM, state.IncludeRAM)

	isGuestReplaced = r.IsReplaced(int(state.VMID.ValueInt64()))
	if !isGuestReplaced || !config.VMID.Equal(state.VMID) || config.UID.Equal(state.UID) {
		replaceIfChanged("uid", config.UID, state.UID)
		return isGuestReplaced
	}
	diags.Append(resp.Plan.SetAttribute(ctx, path.Root("created"), types.StringUnknown())...)
	if config.UID.IsNull() {
		diags.Append(resp.Plan.SetAttribute(ctx, path.Root("uid"), types.StringUnknown())...)
	}
	return true
}
