package pvelab

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Disk is a physical disk of a node. A node has none until [Faults.SetDisk] adds one.
type Disk struct {
	// Device is the kernel's name, such as /dev/sdb or /dev/nvme0n1.
	Device string
	// Serial is the serial number, or "" for a disk that reports none.
	Serial string
	// Used is what the whole disk contains, such as "LVM" or "ext4", or "" if it is unused.
	Used string
}

// physicalDisk is a disk with what has been written to it.
type physicalDisk struct {
	Disk
	// partitions has the use of each partition, by number.
	partitions map[int]string
}

const diskSize = 1000 * gib

// SetDisk attaches a disk to a node. If the node has a disk with that serial number, that one changes, and keeps
// its partitions. Another disk with the same device name is detached.
func (f *Faults) SetDisk(name string, disk Disk) error {
	return f.withNode(name, func(_ *Lab, n *node) error {
		set := &physicalDisk{}
		n.disks = slices.DeleteFunc(n.disks, func(d *physicalDisk) bool {
			if d.Serial == disk.Serial && d.Serial != "" {
				set = d
			}
			return d == set || d.Device == disk.Device
		})
		set.Disk = disk
		n.disks = append(n.disks, set)
		slices.SortFunc(n.disks, func(a, b *physicalDisk) int { return strings.Compare(a.Device, b.Device) })
		return nil
	})
}

func (d *physicalDisk) isNVMe() bool { return strings.HasPrefix(d.Device, "/dev/nvme") }

// link returns the disk's name in /dev/disk/by-id, or "".
func (d *physicalDisk) link() string {
	switch {
	case d.Serial == "":
		return ""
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
	return cmp.Or(d.partitions[1], d.partitions[9], "partitions")
}

// unusedDisk returns the disk of a device name or link.
func (n *node) unusedDisk(device string) (*physicalDisk, error) {
	i := slices.IndexFunc(n.disks, func(d *physicalDisk) bool { return d.Device == device || d.link() == device })
	switch {
	case i < 0:
		return nil, fail("not a valid block device")
	case n.disks[i].use(true) != "":
		return nil, fail("device '%s' is already in use", n.disks[i].Device)
	}
	return n.disks[i], nil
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
			"devpath": d.Device, "serial": cmp.Or(d.Serial, "unknown"), "wwn": "unknown", "vendor": "unknown", "model": "LAB_DISK", "size": int64(diskSize),
			"gpt": min(len(d.partitions), 1), "type": "ssd", "rpm": 0, "health": "UNKNOWN", "wearout": "N/A",
		}
		if d.link() != "" {
			entry["by_id_link"] = d.link()
		}
		add(entry, d.use(withPartitions))
		for _, number := range []int{1, 9} {
			if used, exists := d.partitions[number]; exists && withPartitions {
				add(map[string]any{"devpath": d.partition(number), "parent": d.Device, "type": "partition", "gpt": 1, "size": 8 * mib}, used)
			}
		}
	}
	return list, nil
}
