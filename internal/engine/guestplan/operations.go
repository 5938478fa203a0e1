package guestplan

import (
	"slices"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/gueststate"
)

// operations returns what an update is certain to do to its guest, in the order of the apply.
func (c *Change) operations() []gueststate.Operation {
	var all []gueststate.Operation
	add := func(holds bool, operations ...gueststate.Operation) {
		if holds {
			all = append(all, operations...)
		}
	}
	stop := c.stopOptions()
	after := c.After()
	add(c.Decided.Resumes, gueststate.Start)
	add(guests.Stops(c.Plan, c.State) && !c.Recreates(), stop.StopOperation())
	add(c.Decided.Rebuild.Runs() && c.Reinstall.Happens == predict.Yes, gueststate.Reinstall)
	add(c.isCertainToMove(), gueststate.Migrate)
	add(slices.ContainsFunc(after.Wanted.Changed(c.Before().Wanted), func(key string) bool {
		wanted := after.Wanted.Get(key)
		return wanted.IsKnown() || (wanted.Exists() != predict.Maybe && c.Config.IsFullyKnown())
	}), gueststate.Edit)
	add(c.Decided.StopsToMove, stop.StopOperation(), gueststate.Start)
	all = append(all, c.powerOperations()...)
	add(after.Reboots == predict.Yes, stop.RestartOperation(c.Kind.Kind))
	return all
}

// powerOperations returns the start and the HA operation that an update performs after its writes and before its
// reboot.
func (c *Change) powerOperations() (all []gueststate.Operation) {
	if guests.ChangesPower(c.Plan, c.State) && c.Plan.Power() != guests.PowerStopped && c.State.Status() != guests.PowerRunning {
		all = append(all, gueststate.Start)
	}
	if !c.ServiceChanged(guestschema.HA) {
		return all
	}
	ha := c.Plan.Values[guestschema.HA.Name]
	switch state := settings.TextOf(settings.Field(ha, "state")); {
	case settings.IsNull(ha), state == proxmox.HAIgnored:
		return append(all, gueststate.LeaveHA)
	case !c.HAChangesPower():
		return all
	case state == proxmox.HAStarted:
		return append(all, gueststate.StartByHA)
	case state == proxmox.HADisabled:
		return append(all, gueststate.DisableHA)
	}
	return append(all, gueststate.StopByHA)
}
