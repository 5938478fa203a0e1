package vm

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/framework/settings"
	"terraform-provider-proxmox/internal/proxmox"
)

// ImportState finds the VM that is to be imported. The read that follows fills its state.
func (r *Resource) ImportState(ctx context.Context, req resource.ImportStateRequest, resp *resource.ImportStateResponse) {
	r.Import(ctx, req, resp)
}

// fillImported fills what a VM is given when it is made, in the first read of one that
// is imported.
func fillImported(state settings.Document, config *proxmox.GuestConfig) {
	importHeld(state, config.VMID)
	// 0 stands for the template that PVE does not name.
	state.Values["template"] = types.Int64Value(0)
	if storage := bootStorage(config); storage != "" {
		state.Values["storage"] = types.StringValue(storage)
	}
}
