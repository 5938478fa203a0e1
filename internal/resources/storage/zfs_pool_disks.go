package storage

import (
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox"
)

const (
	disksPath proxmox.ObjectPath = "/nodes/{node}/disks/list"

	diskLinks = "/dev/disk/by-id/"

	usedByZFS, reservedByZFS = "ZFS", "ZFS reserved"
)

// nodeDisk is a disk of a node, or a partition.
type nodeDisk struct {
	device string
	// parent is the device of a partition's disk.
	parent string
	// serial is the disk's serial number, or else its WWN, or "". A partition has that of its disk.
	serial string
	// names are the other names by which a configuration or a pool may refer to it.
	names []string
	// endings are those of its links that PVE does not report.
	endings []string
	// use is what it contains, or "" if it is unused.
	use string
}

type nodeDisks []nodeDisk

var (
	partitionNumber = lazyregexp.New(`\d+$`)
	namespace       = lazyregexp.New(`^/dev/nvme\d+n(\d+)`)
	partitionLink   = lazyregexp.New(`-part\d+$`)
)

func listDisks(ctx context.Context, client *proxmox.Client, node string, isCached bool) (nodeDisks, error) {
	entries, err := objects.Read(ctx, client, disksPath, map[string]string{"node": node}, url.Values{"include-partitions": {"1"}, "skipsmart": {"1"}}, isCached)
	byDevice := map[string]proxmox.Object{}
	for _, entry := range entries {
		byDevice[entry["devpath"]] = entry
	}
	var all nodeDisks
	for _, device := range slices.Sorted(maps.Keys(byDevice)) {
		entry := byDevice[device]
		disk, whole, suffix := nodeDisk{device: device, parent: entry["parent"], use: entry["used"]}, entry, ""
		if entry["parent"] != "" {
			whole, suffix = byDevice[entry["parent"]], "-part"+partitionNumber.FindString(device)
		}
		disk.addNames(whole, suffix)
		all = append(all, disk)
		if i := slices.IndexFunc(all, func(d nodeDisk) bool { return d.device == entry["parent"] }); i >= 0 && disk.use == usedByZFS {
			all[i].use = usedByZFS // PVE reports only that the disk has partitions.
		}
	}
	return all, err
}

// addNames adds the names that follow from a whole disk's entry. The suffix is that of a partition's links.
func (d *nodeDisk) addNames(whole proxmox.Object, suffix string) {
	var plain []string
	if wwn := whole["wwn"]; wwn != "" && wwn != "unknown" {
		d.serial, plain = wwn, append(plain, wwn)
		for _, link := range []string{"wwn-" + wwn, "nvme-" + wwn, "scsi-3" + strings.TrimPrefix(wwn, "0x")} {
			d.names = append(d.names, diskLinks+link+suffix)
		}
	}
	if serial := whole["serial"]; serial != "" && serial != "unknown" {
		d.serial, plain, d.endings = serial, append(plain, serial), []string{"_" + serial + suffix}
		if found := namespace.FindStringSubmatch(d.device); found != nil {
			d.endings = append(d.endings, "_"+serial+"_"+found[1]+suffix)
		}
	}
	if link := whole["by_id_link"]; link != "" {
		d.names = append(d.names, link+suffix)
	}
	if suffix == "" {
		d.names = append(d.names, plain...)
	}
}

func (d *nodeDisk) isNVMe() bool { return namespace.MatchString(d.device) }

// named returns the disks that have a name. PVE reports only one of a disk's links, and not always the same.
func (all nodeDisks) named(name string) nodeDisks {
	found := slices.DeleteFunc(slices.Clone(all), func(d nodeDisk) bool { return d.device != name && !slices.Contains(d.names, name) })
	if len(found) > 0 || !strings.HasPrefix(name, diskLinks) {
		return found
	}
	return slices.DeleteFunc(slices.Clone(all), func(d nodeDisk) bool {
		return !slices.ContainsFunc(d.endings, func(ending string) bool { return strings.HasSuffix(name, ending) })
	})
}

// serialOf returns the serial number of the disk or partition with a name, or else that name.
func (all nodeDisks) serialOf(name string) string {
	for _, each := range []string{name, partitionLink.ReplaceAllString(name, "")} {
		if found := all.named(each); len(found) > 0 && found[0].serial != "" {
			return found[0].serial
		}
	}
	return name
}

// takenBy returns the devices that were given to a pool with these members: a disk that ZFS has partitioned,
// or else the partition. A wipe leaves that of an NVMe disk, so it counts too.
func (all nodeDisks) takenBy(members []string) []string {
	var devices []string
	for _, name := range members {
		for _, member := range all.named(name) {
			others := slices.DeleteFunc(slices.Clone(all), func(d nodeDisk) bool { return d.parent != member.parent || d.device == member.device })
			isWhole := member.parent != "" && len(others) == 1 && others[0].use == reservedByZFS
			if isWhole {
				devices = append(devices, member.parent)
			}
			if !isWhole || member.isNVMe() {
				devices = append(devices, member.device)
			}
		}
	}
	return devices
}

// choose returns the disks for a new pool. Each must be unused, or one of the devices in freed.
func (all nodeDisks) choose(names, freed []string) (nodeDisks, error) {
	var chosen nodeDisks
	for _, name := range names {
		found := all.named(name)
		switch {
		case len(found) == 0:
			return nil, fmt.Errorf("the node has no disk %q. %s", name, all.offer())
		case len(found) > 1:
			return nil, fmt.Errorf("%s is the name of several disks: %s. Use a device name", name, found.devices())
		case found[0].serial == "":
			return nil, fmt.Errorf("%s reports neither a serial number nor a WWN, so the apply could not tell it from another disk. "+
				"Give a virtual disk a serial number, or create the pool in the web interface and import it", name)
		case found[0].use == usedByZFS && !slices.Contains(freed, found[0].device):
			return nil, fmt.Errorf("the disk %s (serial number %s) has a ZFS pool, which may be exported or destroyed. To keep that pool, use its name and import it: "+
				"the API cannot rename one. Otherwise destroy it first, and wipe the disk under Disks in the node's web interface. %s", found[0].device, found[0].serial, all.offer())
		case found[0].use != "" && !slices.Contains(freed, found[0].device):
			return nil, fmt.Errorf("the disk %s (serial number %s) is in use (%s). If its data is not needed, wipe it under Disks in the node's web interface. %s",
				found[0].device, found[0].serial, found[0].use, all.offer())
		case slices.ContainsFunc(chosen, func(d nodeDisk) bool { return d.device == found[0].device }):
			return nil, fmt.Errorf("disks names %s twice. Remove one of the two", found[0].device)
		}
		chosen = append(chosen, found[0])
	}
	return chosen, nil
}

// offer returns a sentence, without its period, that names the unused disks.
func (all nodeDisks) offer() string {
	var unused []string
	for _, d := range all {
		if d.use == "" && d.serial != "" {
			unused = append(unused, d.serial+" ("+d.device+")")
		}
	}
	if unused == nil {
		return "The node has no unused disk"
	}
	return "These disks are unused: " + objects.JoinNames(unused)
}

func (all nodeDisks) serials() []string {
	var serials []string
	for _, d := range all {
		serials = append(serials, d.serial)
	}
	return serials
}

// devices returns the device names as PVE's list.
func (all nodeDisks) devices() string {
	var devices []string
	for _, d := range all {
		devices = append(devices, d.device)
	}
	return strings.Join(devices, ",")
}
