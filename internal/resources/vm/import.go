package vm

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
	"terraform-provider-proxmox/internal/tfbase"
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
	if storage := bootStorage(config); storage != "" {
		state.Values["storage"] = types.StringValue(storage)
	}
}

// privateImportedPassword marks a VM that has the cloud-init password it was imported with.
const privateImportedPassword = "imported_password"

// saveImportedPassword records, during a refresh, whether the VM was imported with a cloud-init
// password.
func saveImportedPassword(ctx context.Context, f *guests.Refresh) {
	switch {
	case f.Inspection.Config.Get("cipassword") == "":
		tfbase.DropPrivate(ctx, f.Private, privateImportedPassword, f.Diags)
	case f.Importing || settings.IsNull(f.State.Values["uid"]):
		tfbase.SetPrivate(ctx, f.Private, privateImportedPassword, true, f.Diags)
	}
}

// keepsImportedPassword reports whether the configured password is the first since the import, and
// is therefore treated as the one that the VM already has. Proxmox VE would hash it with a new
// salt, which changes cloud-init's instance ID, so the guest would generate new SSH host keys at
// its next boot.
func keepsImportedPassword(ctx context.Context, config settings.Document, applied settings.Applied, private tfbase.PrivateReader, diags *diag.Diagnostics) bool {
	if settings.IsNull(settings.Fields(config.Values[vmsettings.CloudInitGroup.Name])["password_wo"]) || applied.Has(settings.At(vmsettings.CloudInitGroup.Name).AtName("password_wo")) {
		return false
	}
	imported, _ := tfbase.GetPrivate[bool](ctx, private, privateImportedPassword, diags)
	return imported
}

// planImportedPassword decides and warns that an update does not write the configured password.
func (d *vmDraft) planImportedPassword() {
	d.Decided.KeepsPassword = !d.Creates() && len(d.Replaces) == 0 && d.keepsPassword
	if d.Decided.KeepsPassword {
		d.Diags.AddAttributeWarning(settings.At(vmsettings.CloudInitGroup.Name).AtName("password_wo"), "The cloud-init password of an imported VM is not written",
			"The VM already has a password, which is assumed to be the configured one, because writing a password would change "+
				"cloud-init's instance id. To write it anyway, change password_wo_version after this apply.")
	}
}
