package vm

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
)

// ImportState finds the VM to import. The following Read fills in its state.
func (r *Resource) ImportState(ctx context.Context, req resource.ImportStateRequest, resp *resource.ImportStateResponse) {
	r.Import(ctx, req, resp)
}

// fillImported sets the creation-time attributes during the first read of an imported VM.
func fillImported(state settings.Document, config *guestconfig.Config) {
	importHeld(state, config.VMID)
	// PVE does not record the template, so 0 means unknown.
	state.Values["template"] = types.Int64Value(0)
	if storage := vmmodel.BootStorage(config); storage != "" {
		state.Values["storage"] = types.StringValue(storage)
	}
}

// saveImportedPassword records, during a refresh, whether the VM was imported with a cloud-init
// password.
func saveImportedPassword(ctx context.Context, f *guests.Refresh) {
	switch {
	case f.Inspection.Config.Get("cipassword") == "":
		vmmodel.PrivateImportedPassword.Drop(ctx, f.Private, f.Diags)
	case f.Importing || settings.IsNull(f.State.Values["uid"]):
		vmmodel.PrivateImportedPassword.Set(ctx, f.Private, true, f.Diags)
	}
}
