package guestconfig

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/proxmox/codec"
)

// slotCounts are how many numbered keys of each name PVE takes in a guest's
// configuration: the last disk is scsi30.
var slotCounts = map[string]int{
	"scsi": 31, "virtio": 16, "sata": 6, "ide": 4, "efidisk": 1, "tpmstate": 1,
	"net": 32, "ipconfig": 32, "serial": 4, "parallel": 3, "usb": 14, "hostpci": 16, "virtiofs": 10, "numa": 8,
	"mp": 256, "dev": 256, "unused": 256,
}

// Slots are numbered keys, by the names before their numbers: "scsi" is scsi0 to scsi30.
type Slots []string

// Slots that are asked for in more than one place.
var (
	DiskSlots    = Slots{"scsi", "virtio", "sata", "ide"}
	VolumeSlots  = append(Slots{"efidisk", "tpmstate"}, DiskSlots...)
	NetworkSlots = Slots{"net"}
	MountSlots   = Slots{"mp"}
	UnusedSlots  = Slots{"unused"}
)

// Has reports whether a configuration key is one of the slots. A newer PVE may have
// more of them than this one takes.
func (s Slots) Has(key string) bool {
	name := slotName(key)
	return name != key && slices.Contains(s, name)
}

// Takes reports whether PVE takes a device at a slot.
func (s Slots) Takes(slot string) bool {
	name := slotName(slot)
	number, err := strconv.Atoi(slot[len(name):])
	return err == nil && slices.Contains(s, name) && number < slotCounts[name] && slot == name+strconv.Itoa(number)
}

// String tells which slots PVE takes.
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

// slotName is what stands before a slot's number.
func slotName(slot string) string { return strings.TrimRight(slot, "0123456789") }

// Link is what a network device of either kind of guest is attached to.
type Link struct {
	// MAC is in PVE's spelling; empty where the configuration names none.
	MAC      string
	Bridge   string
	LinkDown bool
}

// ParseDevice reads a guest's network device; ok is false for every other slot
// and for a value that cannot be read.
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
