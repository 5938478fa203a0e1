package guestplan

import (
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
)

// planPower plans the configured power state. If power is not configured, a value from an import or from an earlier
// configuration is dropped, because the plan and the apply would treat it as configured. Only "running" stays, unless
// enforce_power is set: it acts like null, and most imported guests have it, so dropping it would cause a needless
// diff.
func (d *Draft) planPower(keepsImported bool) {
	const name = "power"
	configured, hasPower := d.Config.Values[name]
	switch {
	case !hasPower: // A template never runs.
	case !settings.IsNull(configured), d.Creates():
		d.Plan.Values[name] = configured
	case keepsImported:
	case d.State.Power() != guests.PowerRunning, settings.IsTrue(d.Config.Values["enforce_power"]):
		d.Plan.Values[name] = types.StringNull()
	case d.HasUnknown("enforce_power"):
		d.Plan.Values[name] = types.StringNull()
		d.mayKeep = append(d.mayKeep, settings.At(name))
	}
}
