package guestconfig

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/proxmox/codec"
)

// slotCounts is the number of slots that PVE accepts for each key prefix. For example, the last
// SCSI disk is scsi30.
var slotCounts = map[string]int{
	"scsi": 31, "virtio": 16, "sata": 6, "ide": 4, "efidisk": 1, "tpmstate": 1,
	"net": 32, "ipconfig": 32, "serial": 4, "parallel": 3, "usb": 14, "hostpci": 16, "virtiofs": 10, "numa": 8,
	"mp": 256, "dev": 256, "unused": UnusedSlotCount,
}

// UnusedSlotCount is the number of slots for a guest's unused volumes.
const UnusedSlotCount = 256

// Slots is a set of numbered keys, given by their prefixes: "scsi" means scsi0 to scsi30.
type Slots []string

// Slot sets that are used in several places.
var (
	DiskSlots    = Slots{"scsi", "virtio", "sata", "ide"}
	VolumeSlots  = append(Slots{"efidisk", "tpmstate"}, DiskSlots...)
	NetworkSlots = Slots{"net"}
	MountSlots   = Slots{"mp"}
	UnusedSlots  = Slots{"unused"}
)

// Has reports whether a configuration key is one of the slots. It ignores the number's limit, which
// a newer PVE may raise.
func (s Slots) Has(key string) bool {
	name := slotName(key)
	return name != key && slices.Contains(s, name)
}

// Accepts reports whether PVE accepts a device in a slot.
func (s Slots) Accepts(slot string) bool {
	name := slotName(slot)
	number, err := strconv.Atoi(slot[len(name):])
	isWellFormed := err == nil && slot == name+strconv.Itoa(number)
	return isWellFormed && slices.Contains(s, name) && number < slotCounts[name]
}

// String describes the slots that PVE accepts.
func (s Slots) String() string {
	var all []string
	for _, name := range s {
		all = append(all, fmt.Sprintf("%[1]s0 to %[1]s%[2]d", name, slotCounts[name]-1))
	}
	if len(all) < 2 {
		return strings.Join(all, "")
	}
	return strings.Join(all[:len(all)-1], ", ") + " or " + all[len(all)-1]
}

// slotName returns a slot's prefix, without the number.
func slotName(slot string) string { return strings.TrimRight(slot, "0123456789") }

// Link describes the connection of a VM's or container's network device.
type Link struct {
	// MAC is in PVE's format, and empty if the configuration has none.
	MAC      string
	Bridge   string
	LinkDown bool
}

// ParseDevice parses a guest's network device. ok is false for any other slot and for an invalid
// value.
func ParseDevice(kind Kind, slot, value string) (link Link, ok bool) {
	if !NetworkSlots.Has(slot) {
		return Link{}, false
	}
	props, err := codec.ParseProps(value)
	if err != nil {
		return Link{}, false
	}
	if kind == KindVM {
		nic, err := codec.ParseNIC(value)
		if err != nil {
			return Link{}, false
		}
		if nic.MAC != nil {
			link.MAC = *nic.MAC
		}
	} else {
		link.MAC, _ = props.Get("hwaddr")
	}
	link.Bridge, _ = props.Get("bridge")
	down, _ := props.Get("link_down")
	link.LinkDown, _ = codec.ParseBool(down)
	return link, true
}

// IsOnRootBus reports whether a VM's network device or disk is on its first PCI bus, which has no hotplug in an ARM VM.
func IsOnRootBus(slot string) bool {
	name := strings.TrimRight(slot, "012345")
	return (name == "net" || name == "virtio") && len(slot) == len(name)+1
}
