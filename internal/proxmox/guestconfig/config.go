// Package guestconfig reads a guest's configuration: its kind, the slots of its devices, and
// its disks, network interfaces and marker. It makes no API call and grants no permission.
package guestconfig

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/proxmox/codec"
)

// Config is the configuration of a guest, whatever its kind. Numbers are
// text, as in PVE's own file.
type Config struct {
	Kind Kind
	Node string
	VMID int
	// Current are the values in force. Read by [VMService.Config], they have
	// pending changes merged in, and Pending is empty.
	Current map[string]string
	// Pending are the values that wait for the guest's next start.
	Pending map[string]string
	// PendingDelete are the keys that go away then, sorted.
	PendingDelete []string
	// Digest identifies this state of the configuration.
	Digest string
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

// Get is the value of a key in force, "" when it is not set.
func (c *Config) Get(key string) string { return c.Current[key] }

// Wanted is the value of a key once pending changes are in force.
func (c *Config) Wanted(key string) string {
	if value, ok := c.Pending[key]; ok {
		return value
	}
	if slices.Contains(c.PendingDelete, key) {
		return ""
	}
	return c.Current[key]
}

// Disks are the disks by slot ("scsi0"), without CD-ROMs, unused volumes and the
// machine's own state.
func (c *Config) Disks() map[string]codec.Disk {
	return c.drives(DiskSlots, func(d codec.Disk) bool { return !d.IsCDROM() })
}

// CDROMs are the CD-ROM drives by slot, the cloud-init drive included.
func (c *Config) CDROMs() map[string]codec.Disk { return c.drives(DiskSlots, codec.Disk.IsCDROM) }

// Mounts are a container's root volume and mount points, by slot ("rootfs", "mp0").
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

// SizeOf is the size of the volume in a slot, nil where PVE does not say; ok tells
// whether there is one.
func (c *Config) SizeOf(slot string) (size *codec.Size, ok bool) {
	if mount, ok := c.Mounts()[slot]; ok {
		return mount.Size, true
	}
	disk, ok := c.Disks()[slot]
	return disk.Size, ok
}

// Unused are the volumes that are attached nowhere, by "unusedN".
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
			// What cannot be read is not made to vanish.
			volume, _, _ := strings.Cut(value, ",")
			disk = codec.Disk{Volume: volume}
		}
		if wanted(disk) {
			found[key] = disk
		}
	}
	return found
}

// NICs are the network devices by slot ("net0").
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

// Description is the description as PVE has it, marker and all.
func (c *Config) Description() string { return c.Current["description"] }

// Marker is the guest's own marker, if it carries one.
func (c *Config) Marker() (codec.Marker, bool) {
	return codec.ParseMarker(c.Description(), c.VMID)
}

// Name is the guest's name: a container's is its host name.
func (c *Config) Name() string {
	if c.Kind == KindContainer {
		return c.Current["hostname"]
	}
	return c.Current["name"]
}

// Lock is the operation that holds the guest ("clone", "backup"), "" for none.
func (c *Config) Lock() string { return c.Current["lock"] }

// IsBlank reports whether a VM has nothing but some memory. PVE writes such a configuration,
// without a lock, while it restores a backup, and leaves it behind where that fails.
func (c *Config) IsBlank() bool {
	return c.Kind == KindVM && (len(c.Current) == 0 || len(c.Current) == 1 && c.Get("memory") == "128")
}

// Template reports whether it is a template.
func (c *Config) Template() bool {
	template, _ := codec.ParseBool(c.Current["template"])
	return template
}

// BootDisk is the slot of the first disk in the boot order, never a CD-ROM or a
// network device. Where neither "boot" nor the old "bootdisk" names one, a disk
// that is the only one is meant.
func (c *Config) BootDisk() (slot string, ok bool) {
	disks := c.Disks()
	for _, slot := range c.bootOrder() {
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

// bootOrder are the devices of "boot: order=scsi0;ide2;net0". The old form,
// letters such as "cdn", names none.
func (c *Config) bootOrder() []string {
	props, err := codec.ParseProps(c.Current["boot"])
	if err != nil {
		return nil
	}
	order, _ := props.Get("order")
	return codec.SplitAny(order, ";, \t\x00")
}

// SMBIOSUUID is the machine's UUID, "" when there is none.
func (c *Config) SMBIOSUUID() string {
	return property(c.Current["smbios1"], "uuid")
}

// MACs are the addresses of a container's network interfaces by slot, "" of a VM
// and where there are none. PVE makes them up, and a clone gets others, so that
// they tell containers apart.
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

// CTime is when PVE made the guest, seconds since 1970; 0 when it does not say.
// A clone keeps the time of its template.
func (c *Config) CTime() int64 {
	ctime, _ := strconv.ParseInt(property(c.Current["meta"], "ctime"), 10, 64)
	return ctime
}

// property is one of a property string, "" for none.
func property(value, name string) string {
	props, err := codec.ParseProps(value)
	if err != nil {
		return ""
	}
	text, _ := props.Get(name)
	return text
}

// PendingKeys are the keys that wait for the next start, sorted. A container's volume whose
// size= alone is corrected is not among them: that only records what the volume has already.
func (c *Config) PendingKeys() []string {
	sizeless := func(line string) []string {
		return slices.DeleteFunc(strings.Split(line, ","), func(property string) bool { return strings.HasPrefix(property, "size=") })
	}
	keys := slices.Clone(c.PendingDelete)
	for key, value := range c.Pending {
		if !IsMount(key) || !slices.Equal(sizeless(value), sizeless(c.Current[key])) {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}

// UnfilteredNICs are the slots of the network devices whose firewall flag is off,
// sorted: no rule concerns what passes them.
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

// Volumes are the ids of the storage volumes in force, by slot: disks, EFI disk, TPM state, root
// volume, mount points and unused volumes. CD-ROM drives, bind mounts and devices are left out.
func (c *Config) Volumes() map[string]string {
	volumes := map[string]string{}
	for slot, value := range c.Current {
		if volid := codec.VolumeIn(value); volid != "" && (VolumeSlots.Has(slot) || IsMount(slot) || UnusedSlots.Has(slot)) {
			volumes[slot] = volid
		}
	}
	for slot := range c.CDROMs() {
		delete(volumes, slot)
	}
	return volumes
}

// ForeignSlots are the slots whose volume has another guest's VMID in its name, sorted.
func (c *Config) ForeignSlots() []string {
	volumes := c.Volumes()
	return slices.DeleteFunc(slices.Sorted(maps.Keys(volumes)), func(slot string) bool { return !codec.IsForeign(volumes[slot], c.VMID) })
}

// SlotOf is the drive that holds a volume, in force or pending; "" for none.
func (c *Config) SlotOf(volid string) string {
	for _, values := range []map[string]string{c.Current, c.Pending} {
		if slots := SlotsOf(values, volid); len(slots) > 0 {
			return slots[0]
		}
	}
	return ""
}

// SlotsOf are the drives among some values that hold a volume, sorted.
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
