package vm

import (
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// effectiveName is the attribute that reports cloud_init as the VM has it, configured or not.
const effectiveName = "cloud_init_effective"

var effectiveGroup = vmsettings.CloudInitGroup.Effective()

func effectiveAttribute() schema.Attribute {
	return schema.SingleNestedAttribute{
		Computed: true, Attributes: effectiveGroup.ComputedAttributes(),
		MarkdownDescription: guests.Deprecated("`cloud_init` of the data source `proxmox_vm`") +
			"The cloud-init settings, configured here or inherited from the template, without the password.",
	}
}

// planInherited plans what only a VM reports without its being configured.
func (d *vmDraft) planInherited() {
	if d.Unfinished() || d.State.Exists() && d.Differs(vmsettings.CloudInitGroup.Name) {
		d.Plan.SetUnknown(effectiveName)
	}
	if d.Creates() && d.Defaults.ReportInherited && settings.IsNull(d.Plan.Values["storage"]) {
		d.Plan.SetUnknown("storage")
	}
}

// reportEffective fills the attribute of that name.
func reportEffective(state settings.Document, config *guestconfig.Config) {
	state.Values[effectiveName] = (&settings.Reader{Values: guests.Wanted(config), Purpose: settings.Importing}).Object(effectiveGroup, "", nil)
}

// readInherited refreshes what only a VM reports without its being configured.
func readInherited(f *guests.Refresh, state settings.Document) {
	reportEffective(state, f.Look.Config)
	if storage := bootStorage(f.Look.Config); f.Inherited && storage != "" && settings.IsNull(state.Values["storage"]) {
		state.Values["storage"] = types.StringValue(storage)
	}
	if !f.Inherited && importedOnly(state) {
		state.SetNullAt(vmsettings.CloudInitGroup.Name)
	}
}

// importedOnly reports whether cloud_init is in the state from an import, and an apply since then
// did not configure it. It is not computed, so that it would show as removed.
func importedOnly(state settings.Document) bool {
	applied, _ := settings.AppliedIn(state)
	held := settings.Fields(state.Values[vmsettings.CloudInitGroup.Name])
	if !applied.Has(settings.At("name")) || !types.Int64Value(0).Equal(held["password_wo_version"]) || settings.IsNull(held["upgrade"]) {
		return false
	}
	for path := range applied {
		if strings.HasPrefix(path, vmsettings.CloudInitGroup.Name) {
			return false
		}
	}
	return true
}

// saveInherited fills what [vmDraft.planInherited] left to be known after apply.
func (a *vmApply) saveInherited(state settings.Document) {
	if a.Latest == nil {
		return
	}
	guests.Settle(state, "storage", bootStorage(a.Latest))
	if state.Values[effectiveName].IsUnknown() {
		reportEffective(state, a.Latest)
	}
}
