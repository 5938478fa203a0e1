package vmplan

import (
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// Report plans the VM-specific attributes that are reported even if they are not configured.
func (d *vmDraft) Report() {
	if d.changesNICs(d.Change) {
		d.Plan.SetUnknown("addresses")
	}
	switch {
	case d.Unfinished(), d.restore.replacesSettings:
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
	effective := settings.Fields(d.State.Values[vmmodel.EffectiveName])
	if effective == nil {
		d.Plan.SetUnknown(vmmodel.EffectiveName)
		return
	}
	for name, value := range effective {
		effective[name] = settings.UnknownLike(value)
	}
	d.Plan.Values[vmmodel.EffectiveName] = vmmodel.EffectiveGroup.Object(effective)
}

// planEffective plans what a change of cloud_init changes in cloud_init_effective. The CLI displays an
// unknown object as if all its values were removed, so as little as possible is unknown.
func (d *vmDraft) planEffective() {
	if effective := plannedEffective(d.Change); effective != nil {
		d.Plan.Values[vmmodel.EffectiveName] = vmmodel.EffectiveGroup.Object(effective)
	} else {
		d.Plan.SetUnknown(vmmodel.EffectiveName)
	}
}

// plannedEffective returns the attributes of cloud_init_effective after the change, or nil if all are unknown.
func plannedEffective(c *guestplan.Change) map[string]attr.Value {
	name := vmsettings.CloudInitGroup.Name
	effective := settings.Fields(c.State.Values[vmmodel.EffectiveName])
	if effective == nil || c.Plan.Values[name].IsUnknown() {
		return nil
	}
	planned, prior, predicted := settings.Fields(c.Plan.Values[name]), settings.Fields(c.State.Values[name]), predictEffective(c)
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
// result. It starts from the state, so the plan that the apply repeats predicts the same. It returns nil if what
// a setting returns to is unknown.
func predictEffective(c *guestplan.Change) map[string]attr.Value {
	g, prior := vmsettings.CloudInitGroup, c.State.Values[vmmodel.EffectiveName]
	w := &settings.Writer{Desired: map[string]string{}}
	w.Object(g, settings.At(g.Name), "", prior, prior)
	values := predict.ValuesOf(w.Desired)
	values.Set(vmmodel.OsTypeKey, c.LastKnown(vmmodel.OsTypeKey))
	c.WriteSettings(&values, nil)
	for at, value := range c.Decided.Baseline.Values {
		if strings.HasPrefix(at, g.Name+".") && !value.IsKnown() {
			return nil
		}
	}
	effective := settings.Fields(vmmodel.EffectiveIn(values.Texts()))
	if format := c.Kind.Table.PredictedAt(values, "cloud_init.type"); effective != nil && format.IsUnknown() {
		effective["type"] = format
	}
	return effective
}
