package guestplan

import (
	"fmt"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
)

// ServiceChanged reports whether the plan changes the attribute ha or replication. g specifies which of the two.
func (c *Change) ServiceChanged(g *settings.Group) bool {
	return guests.HasServices(c.Plan) && !settings.IsSame(c.Plan.Values[g.Name], c.State.Values[g.Name])
}

// HAChangesPower reports whether the new HA settings will make HA start or stop the guest.
func (c *Change) HAChangesPower() bool {
	want := guests.HAPower(c.Plan)
	updatesHA := c.State.Exists() && c.ServiceChanged(guestschema.HA)
	return updatesHA && want != "" && (want == guests.PowerStopped) != (c.State.Status() == guests.PowerStopped)
}

// checkHAPower rejects a configuration in which power conflicts with ha.state.
func (d *Draft) checkHAPower() {
	power, want := d.Config.Power(), guests.HAPower(d.Config)
	if power == "" || want == "" || (power == guests.PowerStopped) == (want == guests.PowerStopped) {
		return
	}
	d.Diags.AddAttributeError(settings.At(guestschema.HA.Name).AtName("state"), "ha.state conflicts with power: HA would keep the guest "+want,
		fmt.Sprintf("power is %q. Remove ha.state, so that HA follows the power attribute, or set power = %q.", power, want))
}
