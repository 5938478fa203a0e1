package guestplan

import (
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Removed returns the slots of a map attribute that were applied and are no longer configured.
func Removed(name string, applied settings.Applied, config settings.Document) []string {
	configured := config.Values[name]
	if configured != nil && configured.IsUnknown() {
		return nil
	}
	kept := settings.Entries(configured)
	return slices.DeleteFunc(applied.Slots(settings.At(name)), func(slot string) bool {
		_, stays := kept[slot]
		return stays
	})
}

// The CLI displays an unknown map as if every entry were removed, and holds the apply to the keys of a
// known one. So a plan lists exactly the slots that the guest will have, and leaves the whole map unknown if
// it cannot. A listed slot that turns out empty would be "" until the next refresh: see [guests.SettleDevices].

// slotChanges is what a plan knows of the slots that no configured device accounts for.
type slotChanges struct {
	// isUncertain is set if any device may change.
	isUncertain bool
	// possible are the slots that then get a device, if they have none.
	possible []string
	// swap and mayStop are set by [Draft.PlanSwap] and [Draft.MayStop].
	swap    PlannedSwap
	mayStop bool
}

// SetSlotsUncertain marks each device as unknown, for an update that may also fill or empty slots.
func (d *Draft) SetSlotsUncertain() {
	d.slots.isUncertain = true
	d.SetDevicesUnknown(slices.Collect(maps.Keys(d.Plan.Devices()))...)
}

// MayFill adds slots that may get a device. They are planned only after [Draft.SetSlotsUncertain].
func (d *Draft) MayFill(slots ...string) { d.slots.possible = append(d.slots.possible, slots...) }

// SetSlotsUnknown marks all of "devices" as unknown, because its keys cannot be predicted.
func (d *Draft) SetSlotsUnknown() { d.Plan.SetUnknown("devices") }

// plannedSlots returns the planned devices with the empty entries of the prior state, or nil if they are not known.
func (d *Draft) plannedSlots() map[string]attr.Value {
	return settings.Entries(d.Plan.Values["devices"])
}

// planSlots completes the keys of "devices", after all other steps have planned theirs. They are known if each
// course of the update ends with the same.
func (d *Draft) planSlots() {
	devices := d.plannedSlots()
	if devices == nil || !d.Changes() {
		return
	}
	if !d.fillSlots(devices) || d.mayStillDrop() || d.mayAttachDetached() {
		d.SetSlotsUnknown()
		return
	}
	courses := d.courses()
	result := d.forecastSlots(devices, courses[0])
	for _, other := range courses[1:] {
		if !mergeSlots(result, d.forecastSlots(devices, other)) {
			d.SetSlotsUnknown()
			return
		}
	}
	d.Plan.Values["devices"] = types.MapValueMust(types.StringType, result)
}

// mergeSlots marks the devices as unknown that differ in another forecast, and reports whether that has the same keys.
func mergeSlots(devices, other map[string]attr.Value) bool {
	for slot, device := range other {
		if devices[slot] == nil {
			return false
		}
		if !device.Equal(devices[slot]) {
			devices[slot] = types.StringUnknown()
		}
	}
	return len(devices) == len(other)
}

// fillSlots adds the slots that get a device, and reports whether they are predictable.
func (d *Draft) fillSlots(devices map[string]attr.Value) bool {
	if !d.slots.isUncertain {
		return true
	}
	certain := len(devices)
	for _, slot := range slices.Concat(d.slots.possible, d.slotsToFinish()) {
		devices[slot] = types.StringUnknown()
	}
	return len(devices) == certain || d.Config.IsFullyKnown() // Otherwise the repeated plan may be certain, and add none.
}

// mayStillDrop reports whether an unfinished guest may have devices that drop_inherited has yet to remove.
func (d *Draft) mayStillDrop() bool {
	return d.Unfinished() && len(d.Applied) == 0 &&
		(!settings.IsFullyKnown(d.Config.Values[guestschema.DropName]) || len(d.Kind.Dropped(d.Config, guests.DevicesIn(d.State))) > 0)
}

// slotsToFinish returns the slots that an unfinished guest may still lack: the configured ones, and those
// of its own volumes, which a holder may have.
func (d *Draft) slotsToFinish() []string {
	if !d.Unfinished() {
		return nil
	}
	removed := d.removals()
	slots := slices.DeleteFunc(slices.Clone(d.Known), func(slot string) bool {
		return guests.IsLeftover(slot) || slices.ContainsFunc(removed, func(r removal) bool { return r.slot == slot })
	})
	for _, g := range d.Kind.Table.Groups {
		switch configured := d.Config.Values[g.Name]; {
		case !g.InDevices:
		case g.Slots != nil:
			slots = slices.AppendSeq(slots, maps.Keys(settings.Entries(configured)))
		case g.Device != "" && (g.NeverRemoved || !settings.IsNull(configured)):
			slots = append(slots, g.Device)
		}
	}
	return slots
}

// mayAttachDetached reports whether an unknown volume ID may turn out to be that of a volume which has left its
// slot, or leaves it.
func (d *Draft) mayAttachDetached() bool {
	if !slices.ContainsFunc(slices.Collect(maps.Values(d.attachments())), attr.Value.IsUnknown) {
		return false
	}
	return len(d.outgoing()) > 0 || len(d.pending.Foreign) > 0 || slices.ContainsFunc(slices.Collect(maps.Keys(d.State.Devices())), guests.IsDetached) ||
		slices.ContainsFunc(d.removals(), func(r removal) bool { return guestconfig.IsDrive(r.slot) })
}

// attachments returns the existing volumes that the update may put into slots, by slot.
func (d *Draft) attachments() map[string]attr.Value {
	volids := map[string]attr.Value{}
	for slot, disk := range d.Elements("disks") {
		if !settings.IsNull(disk["attach"]) && d.Device(slot) == "" {
			volids[slot] = disk["attach"]
		}
	}
	for slot, mount := range d.Elements("mount_points") {
		if volid := mount["volume"]; !settings.IsNull(volid) && (volid.IsUnknown() || settings.TextOf(volid) != codec.VolumeIn(d.Device(slot))) {
			volids[slot] = volid
		}
	}
	return volids
}
