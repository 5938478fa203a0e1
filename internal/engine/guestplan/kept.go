package guestplan

import (
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
)

// keptRemovals returns the settings that leave the configuration with this plan, but keep their values.
func (d *Draft) keptRemovals() []settings.KeptRemoval {
	removals := d.Kind.Table.KeptRemovals(d.Applied, d.Config, d.Plan, d.State)
	if !settings.IsNull(d.State.Values[guestschema.HA.Name]) && !d.changesPower() { // HA's state follows the power.
		removals = append(removals, guestschema.Services.KeptRemovals(d.Applied, d.Config, d.Plan, d.State)...)
	}
	return removals
}

// planKeptRemovals plans the update that records such a removal.
func (d *Draft) planKeptRemovals() {
	if len(d.keptRemovals()) > 0 {
		d.Plan.SetUnknown(settings.AppliedName)
	}
}

func (d *Draft) warnOfKeptRemovals() {
	if !d.updatesInPlace() {
		return
	}
	for _, removal := range d.keptRemovals() {
		removal.Warn(d.Diags, d.Kind.Describe(d.State))
	}
}
