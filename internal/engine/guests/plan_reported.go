package guests

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guestnet"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// PlanReported loads the guest's actual settings, and marks the computed attributes that the
// changes may affect as unknown.
func (d *Draft) PlanReported(ctx context.Context) {
	d.LoadActual(ctx)
	d.planLeftovers()
	if d.Unfinished() {
		d.PlanUnfinished()
		d.planDevices()
		d.warnStopOfUnfinished()
		return
	}
	waitsForBoot := d.State.Status() != PowerStopped && len(d.Kind.cloudInitInputs(d.Plan, d.State)) > 0
	if waitsForBoot || len(d.Kind.pendingAttributes(d.Plan.Values, d.State.Values, settings.MayWait)) > 0 {
		d.Plan.SetUnknown("reboot_required")
	}
	d.planDevices()
	if d.Moves() {
		d.SetDevicesUnknown(slices.Collect(maps.Keys(d.Plan.Devices()))...)
		d.Plan.SetUnknown("status")
	}
	if d.changesPower() {
		d.Plan.SetUnknown("status", "reboot_required")
		d.warnHAPowerChange()
	}
	d.planAddresses()
	if d.RunsReinstall {
		d.planReinstalled()
	}
}

// PlanUnfinished marks all computed values as unknown, for an update that finishes the work of an
// earlier run.
func (d *Draft) PlanUnfinished() {
	d.Plan.SetUnknown("provisioned", "status", "marked", "reboot_required")
	d.SetSlotsUncertain()
	d.planUnfinishedAddresses()
}

// warnStopOfUnfinished announces a stop that the plan cannot show, because the state has that power already.
func (d *Draft) warnStopOfUnfinished() {
	if stops(d.Plan, d.State) && !d.Differs("power") && wasSeenUp(d.State) {
		d.Diags.AddAttributeWarning(settings.At("power"), "The guest is stopped when this plan is applied",
			d.Kind.Describe(d.State)+` was started before it was fully provisioned. To keep it running, set power = "running".`)
	}
}

// wasSeenUp reports whether a state shows a guest that is not stopped. One that was never read has no status.
func wasSeenUp(state settings.Document) bool {
	return !slices.Contains([]string{"", PowerStopped, StatusGone}, state.Status())
}

// planReinstalled marks what a reinstall changes besides the addresses as unknown.
func (d *Draft) planReinstalled() {
	if d.reinstallChangesPower() {
		d.Plan.SetUnknown("status")
	}
	if len(d.State.RebootRequired()) > 0 {
		d.Plan.SetUnknown("reboot_required")
	}
	if d.Kind.Kind == guestconfig.KindContainer {
		d.Plan.SetUnknown("provisioned")
		d.SetSlotsUncertain() // Its volumes get new names.
		return
	}
	if d.State.Status() != PowerStopped {
		d.Plan.SetUnknown("status") // It stays down if it is fenced while the new disks are created.
	}
	effects := d.Plan.Values["reinstallation"]
	for slot := range d.Plan.Devices() {
		mayBeReplaced := effects.IsUnknown() && d.Kind.isVolume(slot, d.Device(slot))
		if mayBeReplaced || settings.TextOf(settings.Entries(effects)[slot]) == "replaced" {
			d.SetDevicesUnknown(slot)
		}
	}
}

// reinstallChangesPower reports whether a reinstall may leave the guest in another power state than it
// is in.
func (d *Draft) reinstallChangesPower() bool {
	status := d.State.Status()
	differs := func(power string) bool { return power != "" && power != status }
	endsInOther := status == PowerPaused || differs(d.Plan.Power()) || differs(haPower(d.Plan))
	return d.RunsReinstall && endsInOther
}

// PlanApplied marks the record of applied settings as unknown if the set of configured paths
// changes, or may change once all values are known.
func (d *Draft) PlanApplied() {
	if !d.Changes() {
		return
	}
	decided := d.Config.IsFullyKnown() && !d.RunsReinstall && !d.Unfinished()
	if !decided || settings.IsNull(d.State.Values[settings.AppliedName]) || !maps.Equal(d.appliedAfter(), d.Applied) {
		d.Plan.SetUnknown(settings.AppliedName)
	}
}

// nicsChange reports whether a network device is added or removed.
func (d *Draft) nicsChange() bool {
	actual := d.State.Addresses()
	if actual == nil {
		return d.Differs("network") // The state is from an earlier release.
	}
	for slot := range d.Plan.Network() {
		if _, exists := actual[slot]; !exists {
			return true
		}
	}
	return d.HasUnknown("network") || len(Removed("network", d.Applied, d.Config)) > 0
}

// newMAC returns the new MAC address of a network device, or null if it does not change.
func (d *Draft) newMAC(slot string) attr.Value {
	mac := settings.Fields(d.Plan.Network()[slot])["mac_address"]
	if settings.IsNull(mac) || strings.EqualFold(settings.TextOf(mac), guestnet.MACs(d.State)[slot]) {
		return types.StringNull()
	}
	return mac
}

// MACsChange reports whether a network device is added or removed, or its MAC address changes.
func (d *Draft) MACsChange() bool {
	return d.nicsChange() || slices.ContainsFunc(slices.Collect(maps.Keys(d.Plan.Network())), func(slot string) bool {
		return !d.newMAC(slot).IsNull()
	})
}

// changesPower reports whether the update changes the guest's power state: when the configured value
// changes or, with enforce_power, when the actual state differs from it.
func changesPower(plan, state settings.Document) bool {
	power := plan.Values["power"]
	enforced := settings.IsTrue(plan.Values["enforce_power"]) && !power.Equal(state.Values["status"])
	return settings.IsKnown(power) && (!power.Equal(state.Values["power"]) || enforced)
}

// stops reports whether the update stops the guest, which it does before any other change.
func stops(plan, state settings.Document) bool {
	return plan.Power() == PowerStopped && (changesPower(plan, state) || !state.Provisioned())
}

// KeepsRunning reports whether the guest is certain to be up while the update changes it.
func (d *Draft) KeepsRunning() bool {
	mayBeEnforced := d.Plan.Power() == PowerStopped && d.HasUnknown("enforce_power")
	mayStop := stops(d.Plan, d.State) || mayBeEnforced
	return d.State.Exists() && d.State.Status() != PowerStopped && !mayStop
}

// changesPower reports whether the plan may change the power state, including through an unknown value or
// HA.
func (d *Draft) changesPower() bool {
	ha := d.Plan.Values[guestschema.HA.Name]
	for _, value := range []attr.Value{d.Plan.Values["power"], d.Plan.Values["enforce_power"], ha, settings.Fields(ha)["state"]} {
		if value != nil && value.IsUnknown() {
			return true
		}
	}
	return changesPower(d.Plan, d.State) || d.haChangesPower()
}
