package guestplan

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guestnet"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// The attributes in this file duplicate "addresses" in the form that older configurations read.
// They are deprecated only in their descriptions, because the schema's flag makes Terraform 1.15
// warn about every output that contains a whole guest.

// planDeprecated marks the attributes as unknown wherever "addresses" is.
func (d *Draft) planDeprecated() {
	addresses := d.Plan.Addresses()
	isOpen := func(slot, name string) bool {
		return d.Plan.Values["addresses"].IsUnknown() || settings.IsUnknown(settings.Fields(addresses[slot])[name])
	}
	switch macs := guests.MacsIn(addresses); {
	case d.Plan.Values["addresses"].IsUnknown():
		d.Plan.SetUnknown(guestschema.MACAddressesName)
	case macs.Equal(guests.MacsIn(d.State.Addresses())):
	case settings.IsKnown(d.State.Values[guestschema.MACAddressesName]):
		d.Plan.Values[guestschema.MACAddressesName] = macs
	default:
		d.Plan.SetUnknown(guestschema.MACAddressesName)
	}
	d.Kind.MapNetwork(d.Plan, d.Config.Values["network"], func(slot, family string, planned attr.Value) attr.Value {
		if isOpen(slot, family) {
			return types.ListUnknown(types.StringType)
		}
		return planned
	})
}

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
	waitsForBoot := d.State.Status() != guests.PowerStopped && len(cloudInitInputs(d.Kind, d.Plan, d.State)) > 0
	if waitsForBoot || len(pendingAttributes(d.Kind, d.Plan.Values, d.State.Values, settings.MayWait)) > 0 {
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
	if guests.Stops(d.Plan, d.State) && !d.Differs("power") && guests.WasSeenUp(d.State) {
		d.Diags.AddAttributeWarning(settings.At("power"), "The guest is stopped when this plan is applied",
			d.Kind.Describe(d.State)+` was started before it was fully provisioned. To keep it running, set power = "running".`)
	}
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
	if d.State.Status() != guests.PowerStopped {
		d.Plan.SetUnknown("status") // It stays down if it is fenced while the new disks are created.
	}
	effects := d.Plan.Values["reinstallation"]
	for slot := range d.Plan.Devices() {
		mayBeReplaced := effects.IsUnknown() && d.Kind.IsVolume(slot, d.Device(slot))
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
	endsInOther := status == guests.PowerPaused || differs(d.Plan.Power()) || differs(guests.HAPower(d.Plan))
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

// KeepsRunning reports whether the guest is certain to be up while the update changes it.
func (d *Draft) KeepsRunning() bool {
	mayBeEnforced := d.Plan.Power() == guests.PowerStopped && d.HasUnknown("enforce_power")
	mayStop := guests.Stops(d.Plan, d.State) || mayBeEnforced
	return d.State.Exists() && d.State.Status() != guests.PowerStopped && !mayStop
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
	return guests.ChangesPower(d.Plan, d.State) || d.haChangesPower()
}
