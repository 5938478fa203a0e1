package proxmox

import (
	"cmp"
	"context"
	"strings"

	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

// LUN identifies the disk behind a volume ID or a device path. An array shows one disk through each of
// its targets, and a target may have several storages, so the disk has many names.
type LUN struct {
	// wwid is the disk's own ID. A storage of type iscsidirect does not show it.
	wwid string
	// target and number are the disk's address. A device path has none.
	target, number string
}

var (
	lunVolume = lazyregexp.New(`^[^:/]+:(?:\d+\.\d+\.(\d+)\.([^/\s]+)|lun(\d+))$`)
	lunDevice = lazyregexp.New(`^/dev/(?:disk/by-id|mapper)/(.+?)(?:-part\d+)?$`)
	// deviceLink is what udev and multipath put before a WWID.
	deviceLink = lazyregexp.New(`^(?:scsi|(?:dm-uuid-)?(?:part\d+-)?mpath|dm-name)-`)
)

// LUN returns the disk that a volume ID or a device path names. For another volume, the result is no
// disk, not even itself.
func (v *View) LUN(ctx context.Context, volume string) LUN {
	storages, _ := v.StorageConfigs(ctx) // The WWID needs none of them.
	return lunOf(volume, storages)
}

func lunOf(volume string, storages []StorageConfig) LUN {
	if device := lunDevice.FindStringSubmatch(volume); device != nil {
		return LUN{wwid: wwidOf(device[1])}
	}
	parts := lunVolume.FindStringSubmatch(volume)
	if parts == nil {
		return LUN{}
	}
	// A storage that the token cannot see, or that the run creates, stands for its own target.
	name := codec.Disk{Volume: volume}.Storage()
	lun := LUN{wwid: wwidOf(parts[2]), target: "storage " + name, number: parts[1] + parts[3]}
	for _, storage := range storages {
		if storage.Storage == name && storage.Target != "" {
			lun.target = strings.ToLower(storage.Target)
		}
	}
	return lun
}

// wwidOf returns the ID in the name of a link in /dev/disk/by-id or /dev/mapper.
func wwidOf(link string) string {
	if naa, isWWN := strings.CutPrefix(link, "wwn-0x"); isWWN {
		return "3" + naa
	}
	return deviceLink.ReplaceAllString(link, "")
}

// Is reports whether two names belong to one disk. A target may give each node another disk under one
// number, so the address counts only if there are no two WWIDs of the same type to compare.
func (l LUN) Is(other LUN) bool {
	if l.wwid != "" && other.wwid != "" && l.wwid[0] == other.wwid[0] {
		return l.wwid == other.wwid
	}
	return l.target != "" && l.target == other.target && l.number == other.number
}

// SearchText returns what the disk's names in a guest's configuration have in common.
func (l LUN) SearchText() string { return cmp.Or(l.wwid, ":lun"+l.number) }
