package guests

import (
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// The CLI displays an unknown map as if every entry were removed, and holds the apply to the keys of a
// known one. So a plan lists exactly the slots that the guest will have, and leaves the whole map unknown if
// it cannot. A listed slot that turns out empty would be "" until the next refresh: see [settleDevices].

// slotForecast is what a plan knows of the slots that no configured device accounts for.
type slotForecast struct {
	// isUncertain is set if any device may change.
	isUncertain bool
	// possible are the slots that then get a device, if they have none.
	possible []string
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

// planUncertainSlots completes the keys of "devices", after all other steps have planned theirs.
func (d *Draft) planUncertainSlots() {
	if !d.slots.isUncertain && len(d.outgoing()) == 0 || d.plannedSlots() == nil || !d.Changes() {
		return
	}
	devices := d.plannedSlots()
	if !d.fillSlots(devices) || !d.vacateSlots(devices) {
		d.SetSlotsUnknown()
		return
	}
	d.Plan.Values["devices"] = types.MapValueMust(types.StringType, devices)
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

// vacateSlots deletes the slots that lose their device, and reports whether they are predictable.
func (d *Draft) vacateSlots(devices map[string]attr.Value) bool {
	resumes := d.Unfinished() && d.Kind.Kind == guestconfig.KindContainer && (d.ResumesReinstall || !settings.IsNull(d.Config.Values["reinstall"]))
	switch {
	case d.mayStillDrop():
		return false
	case d.recreates(), resumes: // The new container gets only the configured volumes.
		before := len(devices)
		maps.DeleteFunc(devices, func(slot string, _ attr.Value) bool {
			isVolume := guestconfig.IsMount(slot) || isDetached(slot) || strings.HasSuffix(slot, untilReboot)
			return isVolume && slot != rootSlot && !d.Kind.configuresSlot(d.Config, slot)
		})
		return len(devices) == before || d.Decided.ReplacesVolumes && !resumes
	}
	return d.vacateOutgoing(devices) && d.vacateUnused(devices)
}

// mayStillDrop reports whether an unfinished guest may have devices that drop_inherited has yet to remove.
func (d *Draft) mayStillDrop() bool {
	return d.Unfinished() && len(d.Applied) == 0 &&
		(!settings.IsFullyKnown(d.Config.Values[guestschema.DropName]) || len(d.Kind.dropped(d.Config, devicesIn(d.State))) > 0)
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

// vacateOutgoing plans the end of pending removals, and reports whether it is predictable. The state does not
// tell whether that of a VM deletes its volume.
func (d *Draft) vacateOutgoing(devices map[string]attr.Value) bool {
	for slot := range d.outgoing() {
		isRefilled := d.Device(slot) == "" && devices[slot] != nil
		switch {
		case isRefilled, d.hasUnknownPower(), d.Moves(), d.RunsReinstall:
			return false
		case d.KeepsRunning() && !d.Decided.Restarts:
		case d.Kind.Kind == guestconfig.KindVM, d.State.Status() == PowerStopped:
			return false
		default:
			delete(devices, slot+untilReboot)
			devices[freeUnusedSlot(devices)] = types.StringUnknown()
		}
	}
	return true
}

// vacateUnused deletes the slots of the unused volumes that the update attaches, or deletes as leftovers.
// It reports false if a volume that the update detaches may take such a slot.
func (d *Draft) vacateUnused(devices map[string]attr.Value) bool {
	volids, isPredictable := leftoversIn(d.Known), true
	detaches := len(d.outgoing()) > 0 || slices.ContainsFunc(d.removals(), func(r removal) bool { return d.ownVolume(r.slot) != "" })
	for slot, volid := range d.attachments() {
		volids = append(volids, settings.TextOf(volid))
		isPredictable = isPredictable && !volid.IsUnknown() && d.Device(slot) == ""
	}
	for slot, device := range devicesIn(d.State) {
		isVacated := slices.Contains(volids, codec.VolumeIn(device))
		switch {
		case !isDetached(slot):
		case !isPredictable, isVacated && detaches:
			return false
		case isVacated:
			delete(devices, slot)
		}
	}
	return true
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
