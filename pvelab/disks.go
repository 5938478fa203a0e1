package pvelab

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
)

// Disk is a physical disk of a node. A node has none until [Faults.SetDisk] adds one.
type Disk struct {
	// Device is the kernel's name, such as /dev/sdb or /dev/nvme0n1.
	Device string `json:"device"`
	// Serial is the serial number, and WWN the World Wide Name, such as 0x5000c500a1b2c3d4. A disk may report neither.
	Serial string `json:"serial,omitempty"`
	WWN    string `json:"wwn,omitempty"`
	// Link is optional: the one of its links in /dev/disk/by-id that udev lists first, which may change with a reboot.
	Link string `json:"link,omitempty"`
	// Used is what the whole disk contains, such as "LVM" or "ext4", or "" if it is unused.
	Used string `json:"used,omitempty"`
	// Partitions optionally has what each partition contains, by its number.
	Partitions map[int]string `json:"partitions,omitempty"`
}

// physicalDisk is a disk with what has been written to it.
type physicalDisk struct {
	Disk
	// partitions has the use of each partition, by number.
	partitions map[int]string
}

const diskSize = 1000 * gib

// SetDisk attaches a disk to a node. If the node has a disk with that serial number and WWN, that one changes, and keeps
// its partitions unless others are given. Another disk with the same device name is detached.
func (f *Faults) SetDisk(name string, disk Disk) error {
	return f.withNode(name, func(_ *Lab, n *node) error {
		set := &physicalDisk{}
		n.disks = slices.DeleteFunc(n.disks, func(d *physicalDisk) bool {
			if d.Serial == disk.Serial && d.WWN == disk.WWN && d.Serial+d.WWN != "" {
				set = d
			}
			return d == set || d.Device == disk.Device
		})
		if set.Disk = disk; disk.Partitions != nil {
			set.partitions = maps.Clone(disk.Partitions)
		}
		n.disks = append(n.disks, set)
		slices.SortFunc(n.disks, func(a, b *physicalDisk) int { return strings.Compare(a.Device, b.Device) })
		return nil
	})
}

func (a *admin) setDisk(w http.ResponseWriter, r *http.Request) {
	var disk Disk
	err := decodeStrict(r, &disk)
	if err == nil {
		err = a.lab.faults.SetDisk(r.PathValue("node"), disk)
	}
	reply(w, disk, err)
}

func (d *physicalDisk) isNVMe() bool { return strings.HasPrefix(d.Device, "/dev/nvme") }

// link returns the disk's name in /dev/disk/by-id, or "".
func (d *physicalDisk) link() string {
	switch {
	case d.Link != "" || d.Serial == "":
		return d.Link
	case d.isNVMe():
		return "/dev/disk/by-id/nvme-LAB_DISK_" + d.Serial
	}
	return "/dev/disk/by-id/ata-LAB_DISK_" + d.Serial
}

func (d *physicalDisk) partition(number int) string {
	if d.isNVMe() {
		return fmt.Sprint(d.Device, "p", number)
	}
	return fmt.Sprint(d.Device, number)
}

// use returns what PVE reports as the disk's use. Without the partitions, it is that of the first used one.
func (d *physicalDisk) use(withPartitions bool) string {
	switch {
	case len(d.partitions) == 0:
		return d.Used
	case withPartitions:
		return "partitions"
	}
	for _, number := range slices.Sorted(maps.Keys(d.partitions)) {
		if d.partitions[number] != "" {
			return d.partitions[number]
		}
	}
	return "partitions"
}

// blockDevice is a partition of a disk or, with the number 0, the whole disk.
type blockDevice struct {
	disk   *physicalDisk
	number int
}

// unusedDevice returns the disk or partition of a device name, or the disk of a link.
func (n *node) unusedDevice(name string) (blockDevice, error) {
	for _, d := range n.disks {
		found, used, exists := blockDevice{disk: d}, d.use(true), d.Device == name || d.link() == name
		for number, use := range d.partitions {
			if d.partition(number) == name {
				found.number, used, exists = number, use, true
			}
		}
		switch {
		case exists && used != "":
			return found, fail("device '%s' is already in use", name)
		case exists:
			return found, nil
		}
	}
	return blockDevice{}, fail("not a valid block device")
}

func diskList(c *call) (any, error) {
	list, withPartitions := []map[string]any{}, c.params.boolean("include-partitions")
	add := func(entry map[string]any, used string) {
		if entry["osdid"], entry["osdid-list"] = -1, nil; used != "" {
			entry["used"] = used
		}
		if used == "" || !c.params.has("type") {
			list = append(list, entry)
		}
	}
	for _, d := range c.lab.nodes[c.node].disks {
		entry := map[string]any{
			"devpath": d.Device, "serial": cmp.Or(d.Serial, "unknown"), "wwn": cmp.Or(d.WWN, "unknown"), "vendor": "unknown", "model": "LAB_DISK", "size": int64(diskSize),
			"gpt": min(len(d.partitions), 1), "type": "ssd", "rpm": 0, "health": "UNKNOWN", "wearout": "N/A",
		}
		if d.link() != "" {
			entry["by_id_link"] = d.link()
		}
		add(entry, d.use(withPartitions))
		for _, number := range slices.Sorted(maps.Keys(d.partitions)) {
			if withPartitions {
				add(map[string]any{"devpath": d.partition(number), "parent": d.Device, "type": "partition", "gpt": 1, "size": 8 * mib}, d.partitions[number])
			}
		}
	}
	return list, nil
}
