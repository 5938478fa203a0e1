package guestplan

import (
	"context"
	"fmt"

	"terraform-provider-proxmox/internal/engine/consequences"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// stopOptions returns how the update shuts its guest down.
func (c *Change) stopOptions() lifecycle.PowerOptions {
	if c.Decided.Rebuild.Runs() && c.Reinstall.Happens != predict.No {
		return guests.DiscardOptions(c.Config)
	}
	return guests.StopOptions(c.Config)
}

// describePowerCut returns a sentence, with a leading space, if a consequence can cut the guest's power.
func (c *Change) describePowerCut(of consequences.Consequence) string {
	stop, configured := c.stopOptions(), c.Config.Values["stop"]
	switch {
	case !guests.WasSeenUp(c.State), guests.HasUnknownStop(c.Config):
	case of == consequences.Shutdown && !guests.Stops(c.Plan, c.State): // HA stops it, with a timeout of its own.
	case stop.ShutdownTimeout == 0:
		return fmt.Sprintf(" Its power is cut without a shutdown, because stop.shutdown_timeout is %q.", settings.TextOf(settings.Field(configured, "shutdown_timeout")))
	case stop.ForceStop:
		return " Its power is cut if it does not shut down in time."
	}
	return ""
}

// rejectForcedStop fails an update that has HA shut a VM down, unless the configuration allows cutting its power.
func (c *Change) rejectForcedStop(ctx context.Context, f *Findings) {
	if c.Kind.Kind != guestconfig.KindVM || !guests.WasSeenUp(c.State) || c.stopOptions().ForceStop {
		return
	}
	if shutsDown := c.Decided.StopsToMove || c.After().ShutsDown == predict.Yes; !shutsDown || !c.isStoppedByHA(ctx) {
		return
	}
	remedy := `To shut it down without HA, first change its HA state to "ignored", as ha.state does.`
	if !guests.HasHAFailover(c.State) && c.HAChangesPower() {
		remedy = `To shut it down without HA, set power = "stopped" too.`
	}
	f.RejectLoss(c, settings.At("stop").AtName("force"), "HA would cut the power of a VM that does not shut down in time",
		fmt.Sprintf("HA carries out the shutdown of %s, and always forces it after a timeout. To accept that, set stop.force = true. %s", c.who(), remedy))
}

// isStoppedByHA reports whether HA carries out the update's shutdown. The guest's HA resource need not be configured here.
func (c *Change) isStoppedByHA(ctx context.Context) bool {
	if guests.HasHAFailover(c.State) || (c.HAChangesPower() && !guests.Stops(c.Plan, c.State)) {
		return true
	}
	if !settings.IsNull(c.State.Values[guestschema.HA.Name]) { // The cluster's list follows a new state only later.
		return false
	}
	listed, _, _ := c.Client.View.Guest(ctx, c.State.VMID()) // The check of the quorum has reported any error.
	return listed.HAState != "" && listed.HAState != proxmox.HAIgnored
}
