package vm

import (
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// effectiveName is the attribute that reports the VM's actual cloud_init settings, configured or
// not.
const effectiveName = "cloud_init_effective"

var effectiveGroup = vmsettings.CloudInitGroup.Effective()

func effectiveAttribute() schema.Attribute {
	return schema.SingleNestedAttribute{
		Computed: true, Attributes: effectiveGroup.ComputedAttributes(),
		MarkdownDescription: guestschema.Deprecated("`cloud_init` of the data source `proxmox_vm`") +
			"The cloud-init settings, configured here or inherited from the template, without the password.",
	}
}

// Report plans the VM-specific attributes that are reported even if they are not configured.
func (d *vmDraft) Report() {
	changesExisting := d.State.Exists() && d.changesEffective()
	if d.Unfinished() || changesExisting {
		d.Plan.SetUnknown(effectiveName)
	}
	if d.Creates() && d.Defaults.ReportInherited && settings.IsNull(d.Plan.Values["storage"]) {
		d.Plan.SetUnknown("storage")
	}
}

// changesEffective reports whether cloud_init changes in more than the location of its drive.
func (d *vmDraft) changesEffective() bool {
	planned, prior := settings.Fields(d.Plan.Values[vmsettings.CloudInitGroup.Name]), settings.Fields(d.State.Values[vmsettings.CloudInitGroup.Name])
	if planned == nil || prior == nil {
		return d.Differs(vmsettings.CloudInitGroup.Name)
	}
	for name := range effectiveGroup.ObjectType().AttrTypes {
		if !planned[name].Equal(prior[name]) {
			return true
		}
	}
	return false
}

// reportEffective sets cloud_init_effective.
func reportEffective(state settings.Document, config *guestconfig.Config) {
	state.Values[effectiveName] = (&settings.Reader{Values: guests.EffectiveValues(config), Purpose: settings.Importing}).Object(effectiveGroup, "", nil)
}

// readInherited refreshes the VM-specific attributes that are reported even if they are not
// configured.
func readInherited(f *guests.Refresh, state settings.Document) {
	reportEffective(state, f.Inspection.Config)
	if storage := bootStorage(f.Inspection.Config); f.Inherited && storage != "" && settings.IsNull(state.Values["storage"]) {
		state.Values["storage"] = types.StringValue(storage)
	}
	if !f.Inherited && importedOnly(state) {
		state.SetNullAt(vmsettings.CloudInitGroup.Name)
	}
}

// importedOnly reports whether cloud_init is in the state because of an import, and a later apply
// did not configure it. The attribute is not computed, so the plan would show it as removed.
func importedOnly(state settings.Document) bool {
	applied, _ := settings.AppliedIn(state)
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

// saveInherited sets the values that [vmDraft.Report] left unknown.
func (a *vmApply) saveInherited(state settings.Document) {
	if a.Latest == nil {
		return
	}
	guests.SetIfUnknown(state, "storage", bootStorage(a.Latest))
	if state.Values[effectiveName].IsUnknown() {
		reportEffective(state, a.Latest)
	}
}
