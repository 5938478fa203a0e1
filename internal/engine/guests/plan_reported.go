package guests

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

// PlanReported loads the guest's actual settings, and marks the computed attributes that the
// changes may affect as unknown.
func (d *Draft) PlanReported(ctx context.Context) {
	d.LoadActual(ctx)
	if d.Unfinished() || d.Rebuilds {
		d.Plan.SetUnknown("provisioned", "status", "marked", "reboot_required", "devices")
		d.Plan.SetUnknown(addressAttributes...)
		return
	}
	if len(d.Kind.pendingAttributes(d.Plan.Values, d.State.Values, settings.MayWait)) > 0 {
		d.Plan.SetUnknown("reboot_required")
	}
	if slices.ContainsFunc(d.Kind.Table.Groups, d.changesDevices) {
		d.planDevices()
	}
	if d.Moves() {
		d.setDevicesUnknown(slices.Collect(maps.Keys(settings.Entries(d.Plan.Values["devices"])))...)
		d.Plan.SetUnknown("status")
	}
	if d.changesPower() {
		d.Plan.SetUnknown("status", "reboot_required")
		d.warnHAPowerChange()
	}
	d.planAddresses()
}

// PlanApplied marks the record of applied settings as unknown if the set of configured paths
// changes, or may change once all values are known.
func (d *Draft) PlanApplied(ctx context.Context) {
	if !d.Changes() {
		return
	}
	config, err := d.Config.Object().ToTerraformValue(ctx)
	decided := err == nil && config.IsFullyKnown() && !d.Rebuilds && !d.Unfinished()
	if !decided || settings.IsNull(d.State.Values[settings.AppliedName]) || !maps.Equal(d.appliedAfter(), d.Applied) {
		d.Plan.SetUnknown(settings.AppliedName)
	}
}

// addressesMayChange reports whether a network device's addresses may change.
func (d *Draft) addressesMayChange(slot string) bool {
	return !slices.EqualFunc(d.Kind.AddressSources(d.Plan, slot), d.Kind.AddressSources(d.listedState(), slot), settings.IsSame)
}

// changesDevices reports whether a group changes what "devices" shows.
func (d *Draft) changesDevices(g *settings.Group) bool { return g.InDevices && d.Differs(g.Name) }

// planDevices marks the changed devices as unknown. It marks the whole map only if devices are
// removed or the affected slots cannot be determined, because the CLI displays that as if every
// device were removed.
func (d *Draft) planDevices() {
	held := settings.Entries(d.State.Values["devices"])
	var changed []string
	for _, g := range d.Kind.Table.Groups {
		if !d.changesDevices(g) {
			continue
		}
		before, after := settings.Entries(d.State.Values[g.Name]), settings.Entries(d.Plan.Values[g.Name])
		for slot := range before {
			if _, stays := after[slot]; !stays && d.Applied.Has(settings.At(g.Name).AtMapKey(slot)) {
				d.Plan.SetUnknown("devices")
				return
			}
		}
		for slot, device := range after {
			if !device.Equal(before[slot]) {
				changed = append(changed, slot)
			}
		}
		single := g.Device
		if g.Slots == nil && single == "" {
			single = CloudInitDrive(held)
		}
		switch {
		case hasUnknownEntry(d.Plan.Values[g.Name]): // It may turn out to be null.
			d.Plan.SetUnknown("devices")
			return
		case after != nil:
		case single != "" && settings.IsKnown(d.Plan.Values[g.Name]):
			changed = append(changed, single)
		default:
			d.Plan.SetUnknown("devices")
			return
		}
	}
	for slot := range held {
		if isDetached(slot) { // It may be attached again.
			d.Plan.SetUnknown("devices")
			return
		}
	}
	d.setDevicesUnknown(changed...)
}

// CloudInitDrive returns the slot of PVE's cloud-init drive, or "".
func CloudInitDrive(devices map[string]attr.Value) string {
	for slot, device := range devices {
		if drive, err := codec.ParseDisk(settings.TextOf(device)); err == nil && drive.IsCloudInit() {
			return slot
		}
	}
	return ""
}

// setDevicesUnknown marks devices as unknown.
func (d *Draft) setDevicesUnknown(slots ...string) {
	planned := d.Plan.Values["devices"]
	if !settings.IsKnown(planned) {
		d.Plan.SetUnknown("devices")
		return
	}
	devices := settings.Entries(planned)
	for _, slot := range slots {
		devices[slot] = types.StringUnknown()
	}
	d.Plan.Values["devices"] = types.MapValueMust(types.StringType, devices)
}

// nicsChange reports whether a network device is added or removed.
func (d *Draft) nicsChange() bool {
	real := settings.Entries(d.State.Values["addresses"])
	if real == nil {
		return d.Differs("network") // The state is from an earlier release.
	}
	for slot := range settings.Entries(d.Plan.Values["network"]) {
		if _, exists := real[slot]; !exists {
			return true
		}
	}
	return d.HasUnknown("network") || len(Removed("network", d.Applied, d.Config)) > 0
}

// newMAC returns the new MAC address of a network device, or null if it does not change.
func (d *Draft) newMAC(slot string) attr.Value {
	mac := settings.Fields(settings.Entries(d.Plan.Values["network"])[slot])["mac_address"]
	if settings.IsNull(mac) || strings.EqualFold(settings.TextOf(mac), MACs(d.State)[slot]) {
		return types.StringNull()
	}
	return mac
}

// MACsChange reports whether a network device is added or removed, or its MAC address changes.
func (d *Draft) MACsChange() bool {
	return d.nicsChange() || slices.ContainsFunc(slices.Collect(maps.Keys(settings.Entries(d.Plan.Values["network"]))), func(slot string) bool {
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

// changesPower reports whether the plan may change the power state, including through an unknown value or
// HA.
func (d *Draft) changesPower() bool {
	ha := d.Plan.Values[haGroup.Name]
	for _, value := range []attr.Value{d.Plan.Values["power"], d.Plan.Values["enforce_power"], ha, settings.Fields(ha)["state"]} {
		if value != nil && value.IsUnknown() {
			return true
		}
	}
	return changesPower(d.Plan, d.State) || d.haChangesPower()
}

// PlanRestart warns that the update may reboot the guest, or else about changes that will stay
// pending.
func (d *Draft) PlanRestart() {
	if !d.Changes() && len(d.State.List("reboot_required")) == 0 {
		return
	}
	d.Decided.Restarts = d.Kind.Restarts(d.Plan, d.listedState())
	if d.Unfinished() || d.Rebuilds {
		return
	}
	if !d.Decided.Restarts {
		d.planPending()
		return
	}
	d.Plan.SetUnknown("reboot_required")
	why := "pending: " + strings.Join(d.State.List("reboot_required"), ", ")
	if names := d.Kind.pendingAttributes(d.Plan.Values, d.State.Values, settings.MayWait); len(names) > 0 {
		why = "changing: " + strings.Join(names, ", ")
	}
	d.Diags.AddAttributeWarning(settings.At("reboot"), fmt.Sprintf("%s %d may be restarted", d.Kind.title(), d.State.Integer("vmid")),
		fmt.Sprintf("The %[1]s is running, and reboot is %[2]q: it is restarted if Proxmox VE cannot apply the change to the running %[1]s (%[3]s).", d.Kind, rebootAuto, why))
}

// planPending warns about changes that stay pending on a running guest. The next plan will be
// empty, as if they were in effect.
func (d *Draft) planPending() {
	if d.State.Text("status") != PowerRunning || d.Plan.Text("power") == PowerStopped {
		return
	}
	planned, held, waits := d.Plan.Values, d.State.Values, settings.AlwaysWaits
	if d.Actual != nil {
		planned, held = d.PlannedSettings(), settings.Fields(d.Actual)
		waits = settings.WaitsWithout(settings.ItemsOf(held["hotplug"]))
	}
	waiting := d.State.List("reboot_required")
	for _, name := range d.Kind.pendingAttributes(planned, held, waits) {
		if !slices.Contains(waiting, name) {
			waiting = append(waiting, name)
		}
	}
	d.Kind.warnPending(d.Diags, d.State.Integer("vmid"), waiting)
}

// warnPending warns about changes that are pending until the guest's next start. Terraform shows
// only one of several warnings with the same summary.
func (k *Kind) warnPending(diags *diag.Diagnostics, vmid int, waiting []string) {
	// The boot order only matters at the next start anyway.
	waiting = slices.DeleteFunc(slices.Clone(waiting), func(name string) bool { return name == "boot" || name == "boot_order" })
	if len(waiting) == 0 {
		return
	}
	diags.AddAttributeWarning(settings.At("reboot"), fmt.Sprintf("Changes are pending until the %s is rebooted", k),
		fmt.Sprintf("%s %d applies these at its next start: %s. Reboot it from Proxmox VE, or set reboot = %q to let the apply do that.",
			k.title(), vmid, strings.Join(waiting, ", "), rebootAuto))
}

// planAddresses marks the addresses that may change as unknown: those of all network devices if the
// power state changes.
func (d *Draft) planAddresses() {
	if d.nicsChange() {
		d.Plan.SetUnknown(addressAttributes...)
		return
	}
	starts, devices, changed := d.changesPower(), settings.Entries(d.Plan.Values["addresses"]), false
	for slot, device := range devices {
		mac := settings.Fields(device)["mac"]
		if !d.newMAC(slot).IsNull() {
			mac = types.StringUnknown()
		} else if !starts && !d.addressesMayChange(slot) {
			continue
		}
		unknown := types.ListUnknown(types.StringType)
		devices[slot] = types.ObjectValueMust(addressType.AttrTypes, map[string]attr.Value{"mac": mac, "ipv4": unknown, "ipv6": unknown})
		changed = true
	}
	if changed {
		d.Plan.SetUnknown(addressAttributes...)
		d.Plan.Values["addresses"] = types.MapValueMust(addressType, devices)
	}
}
