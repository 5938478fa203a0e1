package guests

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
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
		case hasUnknownEntry(d.Plan.Values[g.Name]): // An entry may turn out to be null.
			d.SetSlotsUnknown()
		case g.Slots != nil:
			d.SetDevicesUnknown(d.changedSlots(g)...)
		case g.Device != "" && !d.Plan.Values[g.Name].IsNull():
			d.SetDevicesUnknown(g.Device)
		}
	}
}

// knowsSlotsOf reports whether the plan knows which slots the guest has after the change of a group.
func (d *Draft) knowsSlotsOf(g *settings.Group) bool {
	planned, prior := d.Plan.Values[g.Name], d.State.Values[g.Name]
	switch {
	case g.Device != "":
		return !planned.IsNull() || !g.NeverRemoved
	case g.Slots == nil: // The settings of cloud-init leave its drive as it is.
		return CloudInitDrive(d.State.Devices()) != ""
	}
	mayAttach := func(slot string) bool {
		return d.Device(slot) == "" || !keepsVolume(g, settings.Entries(planned)[slot], settings.Entries(prior)[slot])
	}
	hasDetached := slices.ContainsFunc(slices.Collect(maps.Keys(d.State.Devices())), isDetached)
	return g.Volume == nil || !hasDetached || !slices.ContainsFunc(d.changedSlots(g), mayAttach)
}

// keepsVolume reports whether a device changes in nothing but its size and its options.
func keepsVolume(g *settings.Group, planned, prior attr.Value) bool {
	after, before := settings.Fields(planned), settings.Fields(prior)
	return !slices.ContainsFunc(g.Settings, func(s settings.Setting) bool {
		isOption := s.Source == settings.Configured || s.Source == settings.Reported || s.Name == "size_gib"
		return !isOption && !settings.IsSame(after[s.Name], before[s.Name])
	})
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

// planRemovedDevices takes the removed slots out of the planned devices, and adds the keys under which
// their volumes stay.
func (d *Draft) planRemovedDevices() {
	devices := d.plannedSlots()
	if devices == nil || !d.Changes() {
		return
	}
	for _, r := range d.removals() {
		if r.undecided || !d.knowsTraceOf(r) {
			d.SetSlotsUnknown()
			return
		}
		delete(devices, r.slot)
		switch {
		case d.ownVolume(r.slot) == "", d.recreates():
		case d.staysUntilReboot(r.slot):
			devices[r.slot+untilReboot] = types.StringUnknown()
		case !r.destroys || d.unmountsLater():
			devices[freeUnusedSlot(devices)] = types.StringUnknown()
		}
	}
	d.Plan.Values["devices"] = types.MapValueMust(types.StringType, devices)
}

// knowsTraceOf reports whether the plan knows what the removal of a slot leaves behind.
func (d *Draft) knowsTraceOf(r removal) bool {
	slot := r.slot
	switch {
	case !guestconfig.IsDrive(slot):
		return true
	case d.recreates():
		return d.Decided.ReplacesVolumes
	case slices.Contains(d.State.RebootRequired(), slot):
		return false
	case d.ownVolume(slot) == "": // Only a container lists another guest's volume as unused.
		return d.Kind.Kind == guestconfig.KindVM
	case d.Unfinished(), d.hasUnknownPower():
		return false
	case d.RunsReinstall && (!d.Decided.ReplacesVolumes || !r.destroys): // The old disks take unused slots for a while.
		return false
	}
	return !d.isAlsoElsewhere(slot) && settings.IsSame(d.Plan.Values["hotplug"], d.State.Values["hotplug"])
}

// hasUnknownPower reports whether an unknown value decides if the guest is stopped or rebooted.
func (d *Draft) hasUnknownPower() bool {
	return slices.ContainsFunc([]string{"power", "enforce_power", "reboot"}, d.HasUnknown)
}

// staysUntilReboot reports whether the removal of a volume is still pending after the update. The plan that the
// apply repeats must agree, so a hotplug setting that is not in the state counts as PVE's default.
func (d *Draft) staysUntilReboot(slot string) bool {
	if !d.KeepsRunning() || d.RunsReinstall || d.Kind.Restarts(d.Plan, d.State) {
		return false
	}
	hotplug := d.State.Values["hotplug"]
	isPluggable := strings.HasPrefix(slot, "scsi") || strings.HasPrefix(slot, "virtio")
	return !isPluggable || settings.IsKnown(hotplug) && settings.WaitsWithout(settings.ItemsOf(hotplug))(settings.HotplugDisk)
}

// freeUnusedSlot returns the slot that PVE gives to the next detached volume.
func freeUnusedSlot(devices map[string]attr.Value) string {
	for i := 0; ; i++ {
		if slot := "unused" + strconv.Itoa(i); devices[slot] == nil || settings.EmptySlot.Equal(devices[slot]) {
			return slot
		}
	}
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
