package guests

import (
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// planDevices plans "devices". It marks the whole map as unknown only if its slots cannot be predicted,
// because the CLI displays that as if every device were removed.
func (d *Draft) planDevices() {
	for _, g := range d.Kind.Table.Groups {
		switch {
		case !g.InDevices || !d.Differs(g.Name):
		case !d.knowsSlotsOf(g):
			d.Plan.SetUnknown("devices")
		case g.Slots != nil:
			d.SetDevicesUnknown(d.changedSlots(g)...)
			d.dropDevices(Removed(g.Name, d.Applied, d.Config))
		case g.Device != "":
			d.SetDevicesUnknown(g.Device)
		}
	}
}

// knowsSlotsOf reports whether the plan knows which slots the guest has after the change of a group.
func (d *Draft) knowsSlotsOf(g *settings.Group) bool {
	planned, prior := d.Plan.Values[g.Name], d.State.Values[g.Name]
	switch {
	case hasUnknownEntry(planned): // It may turn out to be null.
		return false
	case g.Device != "":
		return !planned.IsNull()
	case g.Slots == nil: // The settings of cloud-init leave its drive as it is.
		return CloudInitDrive(d.State.Devices()) != ""
	}
	// A removed volume is detached to an unused slot, and the slot of a drive may be taken again.
	leavesTrace := func(slot string) bool { return g.Volume != nil || guestconfig.DiskSlots.Has(slot) }
	if slices.ContainsFunc(Removed(g.Name, d.Applied, d.Config), leavesTrace) {
		return false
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

// dropDevices removes slots from the planned devices.
func (d *Draft) dropDevices(slots []string) {
	if devices := d.Plan.Devices(); devices != nil {
		maps.DeleteFunc(devices, func(slot string, _ attr.Value) bool { return slices.Contains(slots, slot) })
		d.Plan.Values["devices"] = types.MapValueMust(types.StringType, devices)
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
