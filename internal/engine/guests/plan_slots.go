package guests

import (
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

// The CLI displays an unknown map as if every entry were removed, and holds the apply to the keys of a
// known one. So a plan that cannot predict the guest's slots lists each slot that it may have, with an
// unknown value. One that turns out empty is "" until the next refresh: see [settleDevices].

// slotForecast is what a plan knows of slots that it cannot predict.
type slotForecast struct {
	// isUncertain is set if any device may change or disappear.
	isUncertain bool
	// possible are the slots that may then get a device, and detachments counts the volumes that may become unused.
	possible    []string
	detachments int
}

// SetSlotsUncertain marks each device as unknown, for an update that may also fill or empty slots.
func (d *Draft) SetSlotsUncertain() {
	d.slots.isUncertain = true
	d.SetDevicesUnknown(slices.Collect(maps.Keys(d.Plan.Devices()))...)
}

// MayFill adds slots that may get a device. They are planned only after [Draft.SetSlotsUncertain].
func (d *Draft) MayFill(slots ...string) { d.slots.possible = append(d.slots.possible, slots...) }

// SetSlotsUnknown marks all of "devices" as unknown, because its keys depend on an unknown value of the
// configuration. The plan that the apply repeats could not otherwise have other keys.
func (d *Draft) SetSlotsUnknown() { d.Plan.SetUnknown("devices") }

// plannedSlots returns the planned devices with the empty entries of the prior state, or nil if they are not known.
func (d *Draft) plannedSlots() map[string]attr.Value {
	return settings.Entries(d.Plan.Values["devices"])
}

// planUncertainSlots completes the keys of "devices", after all other steps have planned theirs.
func (d *Draft) planUncertainSlots() {
	if !d.slots.isUncertain || d.plannedSlots() == nil {
		return
	}
	devices := d.plannedSlots()
	certain := len(devices)
	for _, slot := range slices.Concat(d.slots.possible, d.slotsToFinish()) {
		devices[slot] = types.StringUnknown()
	}
	for range d.slots.detachments + len(d.outgoing()) {
		devices[freeUnusedSlot(devices)] = types.StringUnknown()
	}
	if len(devices) > certain && !d.Config.IsFullyKnown() { // The repeated plan may be certain, and add none.
		d.SetSlotsUnknown()
		return
	}
	for _, slot := range d.vacatedUnusedSlots() {
		delete(devices, slot)
	}
	d.Plan.Values["devices"] = types.MapValueMust(types.StringType, devices)
}

// slotsToFinish returns the slots that an unfinished guest may still lack: the configured ones, and those
// of its own volumes, which a holder may have.
func (d *Draft) slotsToFinish() []string {
	if !d.Unfinished() {
		return nil
	}
	removed := d.removals()
	slots := slices.DeleteFunc(slices.Clone(d.Known), func(slot string) bool {
		return isLeftover(slot) || slices.ContainsFunc(removed, func(r removal) bool { return r.slot == slot })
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

// vacatedUnusedSlots returns the slots of the unused volumes that the update deletes as leftovers or
// attaches, unless a volume that it detaches may take their place.
func (d *Draft) vacatedUnusedSlots() (slots []string) {
	if len(d.removals()) > 0 || len(d.outgoing()) > 0 {
		return nil
	}
	volids := leftoversIn(d.Known)
	for _, volid := range d.attachments() {
		volids = append(volids, settings.TextOf(volid))
	}
	for slot, device := range devicesIn(d.State) {
		if isDetached(slot) && slices.Contains(volids, codec.VolumeIn(device)) {
			slots = append(slots, slot)
		}
	}
	return slots
}

// attachments returns the attach attribute of each new disk.
func (d *Draft) attachments() (volids []attr.Value) {
	for slot, disk := range d.Elements("disks") {
		if d.Device(slot) == "" {
			volids = append(volids, disk["attach"])
		}
	}
	return volids
}
