package lifecycle

import (
	"context"
	"fmt"
	"slices"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// Fingerprint returns what tells one of a guest's idle volumes from a later one with its name, or "" if the volume
// is missing or its storage shows nothing of the kind. That is its size with its ctime, which LVM sets when it
// creates the volume and a file system with each write. ZFS and RBD have none, and report the used space instead.
func Fingerprint(ctx context.Context, c *proxmox.Client, config *guestconfig.Config, volid string) (string, error) {
	seen, err := NewFingerprinter(ctx, c, config).Read(ctx, volid)
	return seen.Fingerprint, err
}

// SeenVolume is what a storage reports of an idle volume.
type SeenVolume struct {
	Listing
	// Fingerprint is "" if the volume has none.
	Fingerprint string
}

// Fingerprinter reads the fingerprints of one guest's volumes. It lists each storage at most once.
type Fingerprinter struct {
	c        *proxmox.Client
	guest    proxmox.Guest
	storages []proxmox.StorageConfig
	lists    map[string]*volumeList
}

// NewFingerprinter reads the types of the storages. One whose type is unknown is listed.
func NewFingerprinter(ctx context.Context, c *proxmox.Client, config *guestconfig.Config) *Fingerprinter {
	storages, _ := c.View.StorageConfigs(ctx)
	return &Fingerprinter{c, proxmox.Guest{Kind: config.Kind, VMID: config.VMID, Node: config.Node}, storages, map[string]*volumeList{}}
}

func (f *Fingerprinter) isOn(volid string, types ...string) bool {
	return slices.ContainsFunc(f.storages, func(s proxmox.StorageConfig) bool {
		return s.Storage == keyOf(volid).storage && slices.Contains(types, s.Type)
	})
}

// IsConstant reports whether writes leave a volume's fingerprint as it is.
func (f *Fingerprinter) IsConstant(volid string) bool { return f.isOn(volid, "lvm", "lvmthin") }

// LacksCTime reports whether [Fingerprinter.ReadUsage] returns the best fingerprint that a volume has.
func (f *Fingerprinter) LacksCTime(volid string) bool { return f.isOn(volid, "zfspool", "rbd") }

// Read returns a volume with its [Fingerprint].
func (f *Fingerprinter) Read(ctx context.Context, volid string) (seen SeenVolume, err error) {
	var unread error
	if f.LacksCTime(volid) {
		if seen, unread = f.ReadUsage(ctx, volid); unread == nil { // Only the list proves that a volume is missing.
			return seen, nil
		}
	}
	disk := codec.Disk{Volume: volid}
	if f.lists[disk.Storage()] == nil {
		f.lists[disk.Storage()] = listVolumes(ctx, f.c, f.guest, disk.Storage())
	}
	switch seen.Listing, err = f.lists[disk.Storage()].lookUp(volid); {
	case seen.CTime != 0 && disk.IsQcow2OnBlockDevice(): // Its size is listed only while it is active.
		seen.Fingerprint = records.Fingerprint(fmt.Sprint(0, seen.CTime))
	case seen.CTime != 0:
		seen.Fingerprint = records.Fingerprint(fmt.Sprint(int64(seen.Size), seen.CTime))
	case seen.Size == 0:
	case unread != nil:
		return seen, unread
	default:
		return f.ReadUsage(ctx, volid)
	}
	return seen, err
}

// ReadUsage returns a volume with a fingerprint of its size and used space. It does not list the storage.
func (f *Fingerprinter) ReadUsage(ctx context.Context, volid string) (SeenVolume, error) {
	size, used, err := f.c.Storage.Usage(ctx, f.guest.Node, volid)
	seen := SeenVolume{Listing: Listing{Size: size}}
	switch {
	case err != nil, size == 0:
	case used == size, used > size && !f.LacksCTime(volid): // All full volumes look alike.
	case used == 0 && !f.isOn(volid, "rbd"): // RBD reports that until the first write after a snapshot, and many plugins always.
	default:
		seen.Fingerprint = records.Fingerprint(fmt.Sprintf("%d used %d", size, used))
	}
	return seen, err
}
