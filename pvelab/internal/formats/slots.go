package formats

import (
	"regexp"
	"slices"
	"strconv"
)

// slots is the number of slots of each indexed property, which the schema writes as "net[n]". The
// numbers come from qemu-server, pve-container and pve-manager.
var slots = map[string]int{
	"ide": 4, "sata": 6, "scsi": 31, "virtio": 16, "unused": 256,
	"net": 32, "ipconfig": 32, "hostpci": 16, "usb": 14,
	"serial": 4, "parallel": 3, "numa": 8, "virtiofs": 10,
	"mp": 256, "dev": 256, "link": 8, "acmedomain": 6,
}

var indexedRE = regexp.MustCompile(`^([a-z]+)(0|[1-9]\d*)$`)

// Slot returns the bus of an indexed key, such as "net" for "net3". It returns false for any other
// key, and for an index that is out of range.
func Slot(key string) (bus string, ok bool) {
	m := indexedRE.FindStringSubmatch(key)
	if m == nil {
		return "", false
	}
	n, err := strconv.Atoi(m[2])
	return m[1], err == nil && n < slots[m[1]]
}

// isSlot reports whether a name is an existing slot of one of the buses.
func isSlot(name string, buses ...string) bool {
	bus, ok := Slot(name)
	return ok && slices.Contains(buses, bus)
}
