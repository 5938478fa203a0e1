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
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// The state contains the configured settings. Within a configured device, it also has the values that only Proxmox VE
// can report. With the provider's report_inherited_values, it contains every setting. The values that are not
// configured are planned last, so that no other step of the plan mistakes them for a change.

// planInherited plans the values that the state reports although they are not configured. A template has no such
// values.
func (d *Draft) planInherited() {
	if d.Kind.OnlyTemplates {
		return
	}
	if d.Creates() {
		d.planProviderDefaults()
	}
	if d.Changes() {
		table := d.Kind.Table
		reporting := settings.Reporting{Inherited: d.Defaults.ReportInherited, Relocated: d.Unfinished() || d.Decided.Rebuild.Runs() || d.Moves(), Replaced: d.replacesSettings}
		d.Plan.Put(reporting.Object(table, d.Config.Object(), table.Own(d.Plan), d.State.Object()))
	}
}

// PlanReported loads an existing guest's settings from PVE. It then marks computed attributes such as status as
// unknown, if the update may change them whatever those settings are. [Draft.planPredicted] plans the computed
// attributes that do depend on the settings.
func (d *Draft) PlanReported(ctx context.Context) {
	d.reportsUpdate = true
	d.LoadActual(ctx)
	if left := guests.DeletableLeftovers(d.Known); len(left) > 0 {
		d.Plan.SetUnknown(settings.AppliedName)
		d.PlanUnusedDeletion("which an earlier apply left behind", left...)
	}
	if d.Unfinished() {
		d.PlanUnfinished()
		return
	}
	if d.IsOpen {
		d.Plan.Values["provisioned"] = types.BoolValue(true)
	}
	if d.IsOpen || len(d.Borrowed) > 0 {
		d.Plan.SetUnknown(settings.AppliedName)
	}
	rebootsForEarlierChanges := d.mayReboot() && slices.ContainsFunc(d.Kind.RebootsFor(d.Plan, d.State.RebootRequired()), func(key string) bool {
		return key != guests.BootKey || !settings.IsNull(d.Config.Values["boot_order"])
	})
	waitsForBoot := d.State.Status() != guests.PowerStopped && len(d.CloudInitInputs()) > 0
	if rebootsForEarlierChanges || waitsForBoot {
		d.Plan.SetUnknown("reboot_required")
	}
	if d.Moves() {
		d.Plan.SetUnknown("status")
	}
	if d.MayChangePower() {
		d.Plan.SetUnknown("status", "reboot_required")
	}
	if d.Decided.Rebuild.Runs() {
		d.planReinstalled()
	}
}

// planStopToMove decides whether a running guest is stopped and started again, for a move of volumes that Proxmox VE
// performs only in a stopped guest. The argument moves specifies whether the update has such a move.
func (d *Draft) planStopToMove(moves predict.Fact) {
	restartsAnyway := d.Kind.Kind == guestconfig.KindContainer && d.isCertainToMove()
	isAllowed := d.Plan.Reboot() == guestschema.RebootAuto || guests.RebootsForCloudInit(d.Plan) || restartsAnyway
	runs := d.State.Status() == guests.PowerRunning && d.Plan.Power() != guests.PowerStopped
	mayStop := isAllowed && runs
	getsNewSystem := d.Decided.Rebuild.Runs() || len(d.Replaces) > 0
	if moves == predict.No || !mayStop || getsNewSystem {
		return
	}
	d.Decided.StopsToMove, d.MayStopToMove = moves == predict.Yes, moves == predict.Maybe
	d.Plan.SetUnknown("provisioned")
	if len(d.State.RebootRequired()) > 0 {
		d.Plan.SetUnknown("reboot_required")
	}
}

// PlanUnfinished marks all computed values as unknown, for an update that finishes the work of an
// earlier run.
func (d *Draft) PlanUnfinished() {
	d.Plan.SetUnknown("provisioned", "status", "marked", "reboot_required")
	d.finishes = true
	d.planUnfinishedAddresses()
}

// PlanReplacedSettings plans an update that replaces the guest's settings with a backup's, or takes that back. The
// apply then writes every configured setting, and no computed value is certain to stay.
func (d *Draft) PlanReplacedSettings() {
	d.replacesSettings = true
	d.PlanUnfinished()
}

// planReinstalled marks the computed attributes as unknown that a reinstall may change. That includes the status of a
// running VM, which stays down if it is fenced while its new disks are created.
func (d *Draft) planReinstalled() {
	isContainer := d.Kind.Kind == guestconfig.KindContainer
	isVMThatIsUp := !isContainer && d.State.Status() != guests.PowerStopped
	if d.reinstallChangesPower() || isVMThatIsUp {
		d.Plan.SetUnknown("status")
	}
	if len(d.State.RebootRequired()) > 0 {
		d.Plan.SetUnknown("reboot_required")
	}
	if isContainer {
		d.Plan.SetUnknown("provisioned")
	}
}

// reinstallChangesPower reports whether a reinstall may change the guest's power state.
func (c *Change) reinstallChangesPower() bool {
	status := c.State.Status()
	differs := func(power string) bool { return power != "" && power != status }
	endsInOther := status == guests.PowerPaused || differs(c.Config.Power()) || differs(guests.HAPower(c.Plan))
	return c.Decided.Rebuild.Runs() && endsInOther
}

// nicsChange reports whether a network device is added or removed.
func (c *Change) nicsChange() bool {
	actual := c.State.Addresses()
	if actual == nil {
		return c.Differs("network") // No refresh or apply has read the guest's addresses yet.
	}
	for slot := range c.Plan.Network() {
		if _, exists := actual[slot]; !exists {
			return true
		}
	}
	return c.HasUnknown("network") || len(c.Removed("network")) > 0
}

// newMAC returns the new MAC address of a network device, or null if it does not change.
func (c *Change) newMAC(slot string) attr.Value {
	mac := settings.Fields(c.Plan.Network()[slot])["mac_address"]
	if settings.IsNull(mac) || strings.EqualFold(settings.TextOf(mac), guestnet.MACs(c.State)[slot]) {
		return types.StringNull()
	}
	return mac
}

// MACsChange reports whether a network device is added or removed, or its MAC address changes.
func (c *Change) MACsChange() bool {
	return c.nicsChange() || slices.ContainsFunc(slices.Collect(maps.Keys(c.Plan.Network())), func(slot string) bool {
		return !c.newMAC(slot).IsNull()
	})
}

// KeepsRunning reports whether the guest is certain to be up while the update changes it.
func (c *Change) KeepsRunning() bool {
	mayBeEnforced := c.Plan.Power() == guests.PowerStopped && c.HasUnknown("enforce_power")
	mayStop := guests.Stops(c.Plan, c.State) || mayBeEnforced
	return c.State.Exists() && c.State.Status() != guests.PowerStopped && !mayStop
}

// MayChangePower reports whether the update may change the guest's power state. A change by HA counts too, and so does
// an unknown value that could cause a change.
func (c *Change) MayChangePower() bool {
	ha := c.Plan.Values[guestschema.HA.Name]
	for _, value := range []attr.Value{c.Plan.Values["power"], c.Plan.Values["enforce_power"], ha, settings.Fields(ha)["state"]} {
		if value != nil && value.IsUnknown() {
			return true
		}
	}
	return c.Decided.Resumes || guests.ChangesPower(c.Plan, c.State) || c.HAChangesPower()
}

// HasUnknownPower reports whether an unknown value decides if the guest is stopped, started or rebooted.
func (c *Change) HasUnknownPower() bool {
	return slices.ContainsFunc([]string{"power", "enforce_power", "reboot", guestschema.HA.Name}, c.HasUnknown) ||
		settings.IsUnknown(settings.Field(c.Config.Values[guestschema.HA.Name], "state"))
}
