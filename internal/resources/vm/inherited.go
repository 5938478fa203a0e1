package vm

import (
	"context"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guestapply"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// readInherited refreshes the VM-specific attributes that are reported even if they are not
// configured.
func readInherited(ctx context.Context, f *guests.Refresh, state settings.Document) {
	if storage := vmmodel.BootStorage(f.Inspection.Config); f.Inherited && storage != "" && settings.IsNull(state.Values["storage"]) {
		state.Values["storage"] = types.StringValue(storage)
	}
	// In the state of a guest with a record, only ignore_changes can have kept the attribute.
	if !f.Inherited && importedOnly(state) && guests.PrivateInheritance.Get(ctx, f.Private, f.Diags) == nil {
		state.SetNullAt(vmsettings.CloudInitGroup.Name)
	}
}

// importedOnly reports whether cloud_init is in the state because of an import, and a later apply
// did not configure it. The attribute is not computed, so the plan would show it as removed.
func importedOnly(state settings.Document) bool {
	applied := settings.BookkeepingIn(state).Applied
	prior := settings.Fields(state.Values[vmsettings.CloudInitGroup.Name])
	if !applied.Has(settings.At("name")) || !types.Int64Value(0).Equal(prior["password_wo_version"]) || settings.IsNull(prior["upgrade"]) {
		return false
	}
	for path := range applied {
		if strings.HasPrefix(path, vmsettings.CloudInitGroup.Name) {
			return false
		}
	}
	return true
}

// saveInherited sets the values that [vmplan.vmDraft.Report] left unknown.
func (a *vmApply) saveInherited(state settings.Document) {
	if a.Latest != nil {
		guestapply.SetIfUnknown(state, "storage", vmmodel.BootStorage(a.Latest))
	}
}
