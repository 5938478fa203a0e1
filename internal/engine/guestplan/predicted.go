package guestplan

import (
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// planPredicted plans the computed attributes that follow from the predicted guest after the apply.
func (d *Draft) planPredicted() {
	changes := d.Changes()
	if changes {
		d.planPaths()
	}
	if !d.reportsUpdate {
		return
	}
	if changes {
		before := startingPoint{d.Change}.lastKnown()
		after := applySteps{d.Change, before}.result(true)
		d.planDevices(after)
		// A guest that is reinstalled goes down anyway, so it may be rebooted for whatever stays pending.
		d.Decided.Restarts = after.Reboots != predict.No || (d.Decided.Rebuild.Runs() && d.mayReboot())
		maps.DeleteFunc(after.Waited, func(_ string, waits predict.Fact) bool { return waits == predict.No })
		d.Decided.RestartsFor = slices.Sorted(maps.Keys(after.Waited))
		if d.mayTakeBack() {
			d.Plan.SetUnknown("devices")
			d.Plan.SetUnknown("reboot_required")
		}
		if after.Reboots != predict.No || !maps.Equal(after.Pending, before.Pending) {
			d.Plan.SetUnknown("reboot_required")
		}
	}
	if !d.finishes {
		d.planAddresses()
	}
	// The plan may have got its first change only now, from a removed network device that is already gone from the
	// guest, and that only the attribute applied still lists.
	if !changes && d.Changes() {
		d.planPaths()
	}
	if changes && guests.PolicyOf(d.Plan).Group != "" {
		d.Decided.NeedsRestart = d.Decided.Restarts && d.After().Reboots == predict.Yes
		d.Decided.Disconnects = d.mayDisconnect()
	}
}

// mayDisconnect reports whether the update may disconnect a network device if the guest runs. A stopped guest is
// treated as running, because it may be started before the apply.
func (c *Change) mayDisconnect() bool {
	if c.Creates() || !c.Differs(c.Kind.Network.Name) {
		return false
	}
	start := c.Before()
	start.Up = predict.Yes
	return predict.Apply(start, applySteps{c, start}.steps()).Disconnects() != predict.No
}

// planPaths decides which attribute paths the apply writes. The computed attribute named "applied" records the
// configured paths, so it is marked as unknown if they change, or may change once all values are known.
func (d *Draft) planPaths() {
	if d.Creates() {
		return
	}
	applied := d.appliedAfter()
	d.written = settings.Applied{}
	maps.Copy(d.written, d.removedPaths(applied))
	for at := range applied { // An unknown device may turn out to be removed.
		d.written.Take(d.Applied, at)
	}
	if d.State.Provisioned() && !d.replacesSettings {
		d.unchanged = d.Kind.Unchanged(d.Config, d.Plan, d.State, d.Decided)
	}
	isOrdinaryUpdate := !d.Decided.Rebuild.Runs() && !d.Unfinished() && d.AdoptedUID == "" && len(d.Decided.SlotMoves) == 0
	decided := isOrdinaryUpdate && d.Config.IsFullyKnown() && d.unsavedRebuild() == d.Rebuilt
	keepsAppliedPaths := decided && !settings.IsNull(d.State.Values[settings.AppliedName]) && maps.Equal(applied, d.Applied)
	if !keepsAppliedPaths || len(d.unrecordedVolumes()) > 0 || d.recordsChangeOfAppliedPath() {
		d.Plan.SetUnknown(settings.AppliedName)
	}
}

// recordsChangeOfAppliedPath reports whether the update changes a password, or lists a further NAME=value item. It
// records that in the guest's notes, and the attribute "applied" gets the record's serial number.
func (d *Draft) recordsChangeOfAppliedPath() bool {
	version := func(of settings.Document) attr.Value {
		return settings.Fields(of.Values["cloud_init"])["password_wo_version"]
	}
	if d.Applied.Has(guests.PasswordPath) && !settings.IsSame(version(d.Plan), version(d.State)) {
		return true
	}
	return slices.ContainsFunc(d.Kind.Table.Settings, func(s settings.Setting) bool {
		return s.ByName && len(settings.UnlistedNames(d.Plan.Values[s.Name], d.State.Values[s.Name])) > 0
	})
}

// planDevices plans the attribute devices. The CLI displays an unknown map as if every entry were removed, and requires
// the apply to return exactly the keys of a known map. So the plan lists exactly the slots that the guest will have,
// and leaves the whole map unknown if it cannot. A listed slot that turns out to be empty would be "" until the next
// refresh.
func (d *Draft) planDevices(after predict.Result) {
	prior, devices := guests.DevicesIn(d.State), map[string]attr.Value{}
	isKnown := after.Wanted.KnowsSlots(guestconfig.UnusedSlots) && !d.reverts.hasOpenDevices
	for _, g := range d.Kind.Table.Groups {
		hasDeviceSlots := g.InDevices && g.Slots != nil
		isKnown = isKnown && (!hasDeviceSlots || after.Wanted.KnowsSlots(g.Slots.Names))
	}
	rewritesAll := d.finishes || d.Recreates()
	plan := func(key string, device predict.Value) {
		isKnown = isKnown && device.Exists() == predict.Yes
		devices[key] = types.StringUnknown()
		isPredictable := !rewritesAll && device.IsKnown()
		if isPredictable && (device.Text == prior[key] || isOnlyGrown(prior[key], device.Text)) {
			devices[key] = types.StringValue(device.Text)
		}
	}
	for key, device := range after.Wanted.All() {
		// A reinstall adds a disk only once its template is known. The disk is omitted, because the plan that the CLI
		// repeats during the apply must not have more keys than the first plan.
		isAdded := d.NewDisks[key] != "" && prior[key] == "" && !d.Kind.ConfiguresSlot(d.Config, key)
		if d.Kind.IsDevice(key) && !isAdded {
			plan(key, device)
		}
	}
	for slot, device := range after.Outgoing.All() {
		plan(slot+guests.UntilReboot, device)
	}
	if d.Plan.Values["devices"] = types.MapValueMust(types.StringType, devices); !isKnown {
		d.Plan.SetUnknown("devices")
	}
}

// isOnlyGrown reports whether only the size of a device changes, to a whole number of GiB, which no storage rounds. The
// plan can then show the device's new value, so that the diff does not suggest another volume.
func isOnlyGrown(prior, device string) bool {
	const gib = 1 << 30
	size := guestconfig.SizeIn(device)
	grown, err := settings.Prop{Name: "size"}.Put(prior, size.String())
	differsOnlyInSize := err == nil && prior != "" && grown == device
	isWholeGiB := size > 0 && size%gib == 0
	return differsOnlyInSize && isWholeGiB
}
