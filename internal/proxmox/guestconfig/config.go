// Package guestconfig reads a guest's configuration: its kind, the slots of its devices, and
// its disks, network interfaces and marker. It makes no API call and grants no permission.
package guestconfig

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// Config is the configuration of a VM or container. Numbers are strings, as in PVE's own file.
type Config struct {
	Kind Kind
	Node string
	VMID int
	// Current contains the values in effect. When read from the config endpoint, pending changes are
	// merged in and Pending is empty.
	Current map[string]string
	// Pending contains the values that take effect at the guest's next start.
	Pending map[string]string
	// PendingDelete lists the keys that are removed at the next start, sorted.
	PendingDelete []string
	// PendingDestroy lists those of them whose volumes are deleted too.
	PendingDestroy []string
	// Digest identifies this version of the configuration.
	Digest string
	// SetupUID is the uid of the container whose setup script is the entrypoint, or "". See [Config.HideSetup].
	SetupUID string
}

// New returns the empty configuration of a guest.
func New(kind Kind, node string, vmid int) *Config {
	return &Config{Kind: kind, Node: node, VMID: vmid, Current: map[string]string{}, Pending: map[string]string{}}
}

// Set stores the current value of a key.
func (c *Config) Set(key, value string) {
	if key == "digest" {
		c.Digest = value
		return
	}
	c.Current[key] = value
}

// Get returns the current value of a key, or "" if it is not set.
func (c *Config) Get(key string) string { return c.Current[key] }

// Wanted returns the value that a key has once pending changes take effect.
func (c *Config) Wanted(key string) string {
	if value, ok := c.Pending[key]; ok {
		return value
	}
	if slices.Contains(c.PendingDelete, key) {
		return ""
	}
	return c.Current[key]
}

// WantedValues returns a new map of all values as they will be after the next start.
func (c *Config) WantedValues() map[string]string {
	values := make(map[string]string, len(c.Current)+len(c.Pending))
	maps.Copy(values, c.Current)
	for _, key := range c.PendingDelete {
		delete(values, key)
	}
	maps.Copy(values, c.Pending) // A container can have both, and then gets the value.
	return values
}

// Disks returns the disks by slot ("scsi0"), without CD-ROMs, unused volumes, the EFI disk and the
// TPM state.
func (c *Config) Disks() map[string]codec.Disk {
	return c.drives(DiskSlots, func(d codec.Disk) bool { return !d.IsCDROM() })
}

// CDROMs returns the CD-ROM drives by slot, including the cloud-init drive.
func (c *Config) CDROMs() map[string]codec.Disk { return c.drives(DiskSlots, codec.Disk.IsCDROM) }

// Mounts returns a container's root volume and mount points by slot ("rootfs", "mp0").
func (c *Config) Mounts() map[string]codec.Mount {
	found := map[string]codec.Mount{}
	for key, value := range c.Current {
		if IsMount(key) {
			found[key] = codec.ParseMount(value)
		}
	}
	return found
}

// IsMount reports whether a key is a container's root volume or one of its mount points.
func IsMount(key string) bool { return key == "rootfs" || MountSlots.Has(key) }

// SizeOf returns the size of the volume in a slot, or nil if PVE does not report it. ok reports
// whether the slot has a volume.
func (c *Config) SizeOf(slot string) (size *codec.Size, ok bool) {
	if mount, ok := c.Mounts()[slot]; ok {
		return mount.Size, true
	}
	disk, ok := c.Disks()[slot]
	return disk.Size, ok
}

// Unused returns the detached volumes by slot ("unusedN").
func (c *Config) Unused() map[string]codec.Disk { return c.drives(UnusedSlots, anyDisk) }

func anyDisk(codec.Disk) bool { return true }

func (c *Config) drives(slots Slots, wanted func(codec.Disk) bool) map[string]codec.Disk {
	found := map[string]codec.Disk{}
	for key, value := range c.Current {
		if !slots.Has(key) {
			continue
		}
		disk, err := codec.ParseDisk(value)
		if err != nil {
			// Keep the volume even if its properties cannot be parsed.
			volume, _, _ := strings.Cut(value, ",")
			disk = codec.Disk{Volume: volume}
		}
		if wanted(disk) {
			found[key] = disk
		}
	}
	return found
}

// NICs returns the network devices by slot ("net0").
func (c *Config) NICs() map[string]codec.NIC {
	found := map[string]codec.NIC{}
	for key, value := range c.Current {
		if !NetworkSlots.Has(key) {
			continue
		}
		nic, err := codec.ParseNIC(value)
		if err != nil {
			nic = codec.NIC{}
		}
		found[key] = nic
	}
	return found
}

// Description returns the raw description, including the marker.
func (c *Config) Description() string { return c.Current["description"] }

// Marker returns the guest's own marker, if it has one.
func (c *Config) Marker() (records.Marker, bool) {
	return records.ParseMarker(c.Description(), c.VMID)
}

// Update returns the record of the guest's last update. PVE writes a VM's keys one by one as pending, so a request that
// has failed halfway may have left its changes in pending notes.
func (c *Config) Update() records.Update {
	update := records.UpdateIn(c.Description(), c.VMID)
	if pending := records.UpdateIn(c.Pending["description"], c.VMID); pending.Serial > update.Serial {
		update.Changes = pending.Changes
	}
	return update
}

// Name returns a VM's name or a container's hostname.
func (c *Config) Name() string {
	if c.Kind == KindContainer {
		return c.Current["hostname"]
	}
	return c.Current["name"]
}

// Lock returns the operation that has locked the guest ("clone", "backup"), or "".
func (c *Config) Lock() string { return c.Current["lock"] }

// IsBlank reports whether a VM's configuration has nothing but a memory setting and meta. PVE writes such a
// configuration, without a lock, while it restores a backup, and leaves it behind if the restore
// fails.
func (c *Config) IsBlank() bool {
	for key, value := range c.Current {
		isPlaceholder := key == "meta" || (key == "memory" && value == "128")
		if !isPlaceholder {
			return false
		}
	}
	return c.Kind == KindVM
}

// Template reports whether the guest is a template.
func (c *Config) Template() bool {
	template, _ := codec.ParseBool(c.Current["template"])
	return template
}

// AgentEnabled reports whether a VM has the device for the guest agent, not counting a pending change.
func (c *Config) AgentEnabled() bool {
	props, _ := codec.ParseProps(c.Current["agent"])
	value, named := props.Get("enabled")
	if !named {
		value, _ = props.Get("")
	}
	enabled, _ := codec.ParseBool(value)
	return enabled
}

// BootDisk returns the slot of the first disk in the boot order, never a CD-ROM or a network
// device. If neither "boot" nor the legacy "bootdisk" names one and the VM has only one disk, it
// returns that disk.
func (c *Config) BootDisk() (slot string, ok bool) {
	disks := c.Disks()
	for _, slot := range c.BootOrder() {
		if _, ok := disks[slot]; ok {
			return slot, true
		}
	}
	if _, ok := disks[c.Current["bootdisk"]]; ok {
		return c.Current["bootdisk"], true
	}
	if len(disks) == 1 {
		for slot := range disks {
			return slot, true
		}
	}
	return "", false
}

// BootOrder returns the devices in "boot: order=scsi0;ide2;net0". The legacy form, letters such as
// "cdn", yields none.
func (c *Config) BootOrder() []string {
	props, err := codec.ParseProps(c.Current["boot"])
	if err != nil {
		return nil
	}
	order, _ := props.Get("order")
	return codec.SplitAny(order, ";, \t\x00")
}

// SMBIOSUUID returns the VM's SMBIOS UUID, or "" if it has none.
func (c *Config) SMBIOSUUID() string {
	return property(c.Current["smbios1"], "uuid")
}

// MACs returns the MAC addresses of a container's network interfaces with their slots, or "" for a
// VM or a container without any. PVE generates them, and a clone gets new ones, so they identify a
// container.
func (c *Config) MACs() string {
	if c.Kind != KindContainer {
		return ""
	}
	var found []string
	for _, slot := range slices.Sorted(maps.Keys(c.Current)) {
		if !NetworkSlots.Has(slot) {
			continue
		}
		if props, err := codec.ParseProps(c.Current[slot]); err == nil {
			mac, _ := props.Get("hwaddr")
			found = append(found, slot+"="+strings.ToUpper(mac))
		}
	}
	return strings.Join(found, ",")
}

// CTime returns the guest's creation time in Unix seconds, or 0 if PVE does not report it. A clone
// keeps the time of its template.
func (c *Config) CTime() int64 {
	ctime, _ := strconv.ParseInt(property(c.Current["meta"], "ctime"), 10, 64)
	return ctime
}

// property returns one property of a property string, or "" if it is not set.
func property(value, name string) string {
	props, err := codec.ParseProps(value)
	if err != nil {
		return ""
	}
	text, _ := props.Get(name)
	return text
}

// PendingKeys returns those of the [Config.UnappliedKeys] that wait for a restart. The notes need none.
func (c *Config) PendingKeys() []string {
	return slices.DeleteFunc(c.UnappliedKeys(), func(key string) bool { return key == "description" })
}

// UnappliedKeys returns the keys with pending changes, sorted. It omits a container volume whose only
// change is size=, because that merely records the volume's actual size, and an unused volume, which
// no restart puts to use.
func (c *Config) UnappliedKeys() []string {
	sizeless := func(line string) []string {
		return slices.DeleteFunc(strings.Split(line, ","), func(property string) bool { return strings.HasPrefix(property, "size=") })
	}
	keys := slices.Clone(c.PendingDelete)
	for key, value := range c.Pending {
		if !UnusedSlots.Has(key) && (!IsMount(key) || !slices.Equal(sizeless(value), sizeless(c.Current[key]))) {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}

// UnfilteredNICs returns the sorted slots of the network devices whose firewall flag is off. No
// rule applies to their traffic.
func (c *Config) UnfilteredNICs() []string {
	var slots []string
	for slot, value := range c.Current {
		if !NetworkSlots.Has(slot) {
			continue
		}
		props, err := codec.ParseProps(value)
		if err != nil {
			continue
		}
		flag, _ := props.Get("firewall")
		if on, _ := codec.ParseBool(flag); !on {
			slots = append(slots, slot)
		}
	}
	slices.Sort(slots)
	return slots
}

// Volumes returns the IDs of the current storage volumes by slot: disks, EFI disk, TPM state, root
// volume, mount points and unused volumes. CD-ROM drives, bind mounts and devices are omitted.
func (c *Config) Volumes() map[string]string {
	volumes := map[string]string{}
	for slot, value := range c.Current {
		canHaveVolume := VolumeSlots.Has(slot) || IsMount(slot) || UnusedSlots.Has(slot)
		if volid := codec.VolumeIn(value); volid != "" && canHaveVolume {
			volumes[slot] = volid
		}
	}
	for slot := range c.CDROMs() {
		delete(volumes, slot)
	}
	return volumes
}

// RefersTo reports whether any current or pending value has a volume, attached or not.
func (c *Config) RefersTo(volid string) bool {
	for _, values := range []map[string]string{c.Current, c.Pending} {
		for _, value := range values {
			if codec.VolumeIn(value) == volid {
				return true
			}
		}
	}
	return false
}

// SlotOf returns the slot of the current or pending drive that uses a volume, or "" if there is
// none.
func (c *Config) SlotOf(volid string) string {
	for _, values := range []map[string]string{c.Current, c.Pending} {
		if slots := SlotsOf(values, volid); len(slots) > 0 {
			return slots[0]
		}
	}
	return ""
}

// SlotsOf returns the sorted slots of the drives in values that use a volume.
func SlotsOf(values map[string]string, volid string) []string {
	var slots []string
	for _, key := range slices.Sorted(maps.Keys(values)) {
		if !DiskSlots.Has(key) {
			continue
		}
		if volume, _, _ := strings.Cut(values[key], ","); volume == volid || volume == "file="+volid {
			slots = append(slots, key)
		}
	}
	return slots
}
