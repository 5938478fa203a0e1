package guestplan

import (
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
)

// planServices plans HA and replication.
func (d *Draft) planServices(p settings.Planner, config, state attr.Value) {
	if guests.HasServices(d.Plan) {
		d.Plan.Put(p.Object(guestschema.Services, path.Empty(), config, state))
	}
}

// ServiceChanged reports whether the plan changes g, which is the HA or the replication group.
func (c *Change) ServiceChanged(g *settings.Group) bool {
	return guests.HasServices(c.Plan) && !settings.IsSame(c.Plan.Values[g.Name], c.State.Values[g.Name])
}

// HAChangesPower reports whether the new HA settings will make HA start or stop the guest.
func (c *Change) HAChangesPower() bool {
	want := guests.HAPower(c.Plan)
	return c.State.Exists() && c.ServiceChanged(guestschema.HA) && want != "" && (want == guests.PowerStopped) != (c.State.Status() == guests.PowerStopped)
}

// checkHAPower rejects a power that conflicts with ha.state.
func (d *Draft) checkHAPower() {
	power, want := d.Config.Power(), guests.HAPower(d.Config)
	if power == "" || want == "" || (power == guests.PowerStopped) == (want == guests.PowerStopped) {
		return
	}
	d.Diags.AddAttributeError(settings.At(guestschema.HA.Name).AtName("state"), "ha.state conflicts with power: HA would keep the guest "+want,
		fmt.Sprintf("power is %q. Remove ha.state, so that HA follows the power attribute.", power))
}

// haVerbs maps a power state to HA's action, for messages.
var haVerbs = map[string]string{guests.PowerRunning: "starts", guests.PowerStopped: "stops"}

// warnHAPowerChange warns if HA will start or stop the guest during the apply. HA acts every ten seconds.
func (d *Draft) warnHAPowerChange() {
	at, want := settings.At("power"), ""
	switch {
	case d.HAChangesPower():
		at, want = settings.At(guestschema.HA.Name).AtName("state"), guests.HAPower(d.Plan)
	case !settings.IsNull(d.State.Values[guestschema.HA.Name]):
		want = d.Plan.Power()
	}
	if verb := haVerbs[want]; verb != "" {
		d.Diags.AddAttributeWarning(at, "The HA manager changes the guest's power state during the apply",
			fmt.Sprintf("The HA manager %s %s %d during the apply. ", verb, d.Kind, d.State.VMID())+
				fmt.Sprintf("The guest is currently %s. The HA manager acts every ten seconds, and the apply waits for it.", d.State.Status()))
	}
}
