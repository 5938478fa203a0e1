package container

import (
	"context"
	"path"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/resources/container/ctmodel"
)

// ImportState finds the container to import, or the template if the VMID is in the provider's
// template_range. The read that follows fills in its state.
func (r *Resource) ImportState(ctx context.Context, req resource.ImportStateRequest, resp *resource.ImportStateResponse) {
	id := strings.TrimPrefix(req.ID, "adopt:")
	vmid, _ := strconv.Atoi(path.Base(id))
	if req.ID == "" && req.Identity != nil {
		resp.Diagnostics.Append(req.Identity.GetAttribute(ctx, settings.At("vmid"), &vmid)...)
	}
	templates := r.forTemplates()
	if !templates.Ready() || !templates.Data.ForTemplates || !templates.Data.VMIDRange.Contains(vmid) {
		r.Import(ctx, req, resp)
		return
	}
	templates.Import(ctx, req, resp)
	if !resp.Diagnostics.HasError() {
		state := settings.Load(ctx, resp.State, &resp.Diagnostics)
		state.Values[ctmodel.AsTemplate] = types.BoolValue(true)
		state.Save(ctx, &resp.State.Raw, &resp.Diagnostics)
	}
}
