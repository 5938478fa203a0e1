package guestplan

import (
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
)

// planDevices plans "devices" for the changes of the configured devices.
func (d *Draft) planDevices() {
	d.planRemovedDevices()
	for _, g := range d.Kind.Table.Groups {
		if !g.InDevices || !d.Differs(g.Name) {
			continue
		}
		if !d.knowsSlotsOf(g) {
			d.SetSlotsUncertain()
		}
		switch {
		case guests.HasUnknownEntry(d.Plan.Values[g.Name]): // An entry may turn out to be null.
			d.SetSlotsUnknown()
		case g.Slots != nil:
			d.SetDevicesUnknown(d.changedSlots(g)...)
		case g.Device != "" && !d.Plan.Values[g.Name].IsNull():
			d.SetDevicesUnknown(g.Device)
		}
	}
}

// knowsSlotsOf reports whether the configuration of a group names all slots that its change touches.
func (d *Draft) knowsSlotsOf(g *settings.Group) bool {
	switch {
	case g.Device != "":
		return !d.Plan.Values[g.Name].IsNull() || !g.NeverRemoved
	case g.Slots == nil: // The settings of cloud-init leave its drive as it is.
		return guests.CloudInitDrive(d.State.Devices()) != ""
	}
	return true
}

// changedSlots returns the slots of a map that the plan adds or changes.
func (d *Draft) changedSlots(g *settings.Group) (slots []string) {
	before := settings.Entries(d.State.Values[g.Name])
	for slot, device := range settings.Entries(d.Plan.Values[g.Name]) {
		if !device.Equal(before[slot]) {
			slots = append(slots, slot)
		}
	}
	return slots
}

// planRemovedDevices takes the removed slots out of the planned devices. [Draft.planSlots] adds the keys
// under which their volumes stay.
func (d *Draft) planRemovedDevices() {
	devices := d.plannedSlots()
	if devices == nil || !d.Changes() {
		return
	}
	for _, r := range d.removals() {
		if r.undecided {
			d.SetSlotsUnknown()
			return
		}
		delete(devices, r.slot)
	}
	d.Plan.Values["devices"] = types.MapValueMust(types.StringType, devices)
}

// SetDevicesUnknown marks devices as unknown.
func (d *Draft) SetDevicesUnknown(slots ...string) {
	devices := d.plannedSlots()
	if devices == nil { // A guest that was never read has no entry to show as removed.
		d.Plan.SetUnknown("devices")
		return
	}
	for _, slot := range slots {
		devices[slot] = types.StringUnknown()
	}
	d.Plan.Values["devices"] = types.MapValueMust(types.StringType, devices)
}

// MoveDevice plans that a device leaves its slot for another.
func (d *Draft) MoveDevice(from, to string) {
	if devices := d.plannedSlots(); devices != nil {
		delete(devices, from)
		devices[to] = types.StringUnknown()
		d.Plan.Values["devices"] = types.MapValueMust(types.StringType, devices)
	}
}
