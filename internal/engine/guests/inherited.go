package guests

import (
	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// The state contains what is configured and, within a configured device, the values that only
// Proxmox VE can report. With the provider's report_inherited_values it contains every setting.
// Both are planned last, so that no other step of the plan mistakes them for a change.

// planInherited plans the values that are reported without being configured. A template has none.
func (d *Draft) planInherited() {
	if d.Kind.OnlyTemplates {
		return
	}
	if d.Changes() {
		table := d.Kind.Table
		reporting := settings.Reporting{Inherited: d.Defaults.ReportInherited, Relocated: d.Unfinished() || d.RunsReinstall || d.Moves()}
		d.Plan.Put(reporting.Object(table, d.Config.Object(), table.Own(d.Plan), d.State.Object()))
		d.planDeprecated()
	}
	if d.Creates() && d.Defaults.ReportInherited && d.Defaults.Pool != "" && settings.IsNull(d.Plan.Values["pool"]) {
		d.Plan.Values["pool"] = types.StringValue(d.Defaults.Pool)
	}
}

// inherit sets the settings that isOpen selects to the guest's actual values.
func (k *Kind) inherit(state settings.Document, config *guestconfig.Config, isOpen func(attr.Value) bool) {
	state.Put(k.Table.Inherit(k.Table.Own(state), k.AllSettings(EffectiveValues(config)), isOpen))
}
