package vm

import (
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guestapply"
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
	switch {
	case d.Unfinished():
		d.planUnfinishedEffective()
	case d.State.Exists() && d.Differs(vmsettings.CloudInitGroup.Name):
		d.planEffective()
	}
	if d.Creates() && d.Defaults.ReportInherited && settings.IsNull(d.Plan.Values["storage"]) {
		d.Plan.SetUnknown("storage")
	}
}

// planUnfinishedEffective marks each value of cloud_init_effective as unknown.
func (d *vmDraft) planUnfinishedEffective() {
	effective := settings.Fields(d.State.Values[effectiveName])
	if effective == nil {
		d.Plan.SetUnknown(effectiveName)
		return
	}
	for name, value := range effective {
		effective[name] = settings.UnknownLike(value)
	}
	d.Plan.Values[effectiveName] = effectiveGroup.Object(effective)
}

// planEffective plans what a change of cloud_init changes in cloud_init_effective. The CLI displays an
// unknown object as if all its values were removed, so as little as possible is unknown.
func (d *vmDraft) planEffective() {
	if effective := d.plannedEffective(); effective != nil {
		d.Plan.Values[effectiveName] = effectiveGroup.Object(effective)
	} else {
		d.Plan.SetUnknown(effectiveName)
	}
}

// plannedEffective returns the attributes of cloud_init_effective after the change, or nil if all are unknown.
func (d *vmDraft) plannedEffective() map[string]attr.Value {
	name := vmsettings.CloudInitGroup.Name
	effective := settings.Fields(d.State.Values[effectiveName])
	if effective == nil || d.Plan.Values[name].IsUnknown() {
		return nil
	}
	planned, prior, predicted := settings.Fields(d.Plan.Values[name]), settings.Fields(d.State.Values[name]), d.predictEffective()
	for attribute, value := range effective {
		switch want := planned[attribute]; {
		case settings.IsSame(want, prior[attribute]):
		case predicted == nil, want != nil && !settings.IsFullyKnown(want):
			effective[attribute] = settings.UnknownLike(value)
		default:
			effective[attribute] = predicted[attribute]
		}
	}
	return effective
}

// predictEffective writes the plan over the state's effective values as the apply would, and reads the
// result. It uses nothing from the cluster, so the plan that the apply repeats predicts the same. It
// returns nil if that fails.
func (d *vmDraft) predictEffective() map[string]attr.Value {
	g, prior := vmsettings.CloudInitGroup, d.State.Values[effectiveName]
	w := &settings.Writer{Desired: map[string]string{}}
	w.Object(g, settings.At(g.Name), "", prior, prior)
	w.Applied = d.Applied
	w.Object(g, settings.At(g.Name), "", d.Config.Values[g.Name], d.Plan.Values[g.Name])
	if len(w.Problems) > 0 {
		return nil
	}
	return settings.Fields(effectiveIn(w.Update().Set))
}

// effectiveIn returns cloud_init_effective for the values of a VM's configuration.
func effectiveIn(values map[string]string) attr.Value {
	return (&settings.Reader{Values: values, Purpose: settings.Importing}).Object(effectiveGroup, "", nil)
}

// reportEffective sets cloud_init_effective.
func reportEffective(state settings.Document, config *guestconfig.Config) {
	state.Values[effectiveName] = effectiveIn(guests.EffectiveValues(config))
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
	planned := settings.Fields(state.Values[effectiveName])
	actual := settings.Fields(a.State.Values[effectiveName])
	if a.Latest != nil {
		guestapply.SetIfUnknown(state, "storage", bootStorage(a.Latest))
		actual = settings.Fields(effectiveIn(guests.EffectiveValues(a.Latest)))
	}
	switch {
	case planned != nil:
		for name, value := range planned {
			if value.IsUnknown() {
				planned[name] = actual[name]
			}
		}
		state.Values[effectiveName] = effectiveGroup.Object(planned)
	case a.Latest != nil && state.Values[effectiveName].IsUnknown():
		reportEffective(state, a.Latest)
	}
}
