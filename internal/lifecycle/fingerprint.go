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

// Fingerprint returns a value that distinguishes an idle volume of a guest from a later volume with the same name. It
// returns "" if the volume is missing, if its storage reports nothing suitable, or if another of the guest's idle volumes
// there has the same value, because the two may have swapped their names.
//
// The fingerprint consists of the volume's size and its ctime. LVM sets the ctime when it creates the volume, and a
// file system sets it with each write. ZFS and RBD report no ctime, so the used space takes its place.
func Fingerprint(ctx context.Context, c *proxmox.Client, config *guestconfig.Config, volid string) (string, error) {
	f := NewFingerprinter(ctx, c, config)
	seen, err := f.Read(ctx, volid)
	if err != nil || seen.Fingerprint == "" {
		return "", err
	}
	if hasTwin, err := f.hasTwin(ctx, config, volid, seen); hasTwin || err != nil {
		return "", err
	}
	return seen.Fingerprint, nil
}

// hasTwin reports whether another of the guest's volumes on the same storage has the fingerprint of a volume. One
// that is attached does not count: whoever attached it has told the two apart.
func (f *Fingerprinter) hasTwin(ctx context.Context, config *guestconfig.Config, volid string, seen SeenVolume) (bool, error) {
	list := f.listOf(ctx, volid)
	for _, other := range list.volumes {
		mayHaveSize := codec.Size(other.Size) == seen.Size || codec.Disk{Volume: volid}.IsQcow2OnBlockDevice()
		isAttached := config.RefersTo(other.VolID) && len(UnusedSlotsOf(other.VolID)(config)) == 0
		if keyOf(other.VolID) == keyOf(volid) || !mayHaveSize || isAttached {
			continue
		}
		if twin, err := f.Read(ctx, other.VolID); err != nil || twin.Fingerprint == seen.Fingerprint {
			return err == nil, err
		}
	}
	return false, list.err
}

// listOf returns the list of the guest's volumes on the storage of a volume.
func (f *Fingerprinter) listOf(ctx context.Context, volid string) *volumeList {
	storage := keyOf(volid).storage
	if f.lists[storage] == nil {
		f.lists[storage] = listVolumes(ctx, f.c, f.guest, storage)
	}
	return f.lists[storage]
}

// SeenVolume is what a storage reports about a volume that no running guest writes to.
type SeenVolume struct {
	Listing
	// Fingerprint distinguishes the volume from a later volume with the same name. It is "" if the storage reports
	// nothing suitable.
	Fingerprint string
}

// Fingerprinter reads the fingerprints of one guest's volumes. It lists each storage at most once.
type Fingerprinter struct {
	c        *proxmox.Client
	guest    proxmox.Guest
	storages []proxmox.StorageConfig
	lists    map[string]*volumeList
}

// NewFingerprinter returns a Fingerprinter for the guest that config belongs to. It reads the types of the storages.
// If a storage's type is unknown, its fingerprints are taken from its volume list.
func NewFingerprinter(ctx context.Context, c *proxmox.Client, config *guestconfig.Config) *Fingerprinter {
	storages, _ := c.View.StorageConfigs(ctx)
	return &Fingerprinter{c, proxmox.Guest{Kind: config.Kind, VMID: config.VMID, Node: config.Node}, storages, map[string]*volumeList{}}
}

func (f *Fingerprinter) isOn(volid string, types ...string) bool {
	return slices.ContainsFunc(f.storages, func(s proxmox.StorageConfig) bool {
		return s.Storage == keyOf(volid).storage && slices.Contains(types, s.Type)
	})
}

// IsConstant reports whether a volume's fingerprint stays the same when the guest writes to the volume.
func (f *Fingerprinter) IsConstant(volid string) bool { return f.isOn(volid, "lvm", "lvmthin") }

// LacksCTime reports whether a volume's storage reports no ctime. [Fingerprinter.ReadUsage] then returns the best
// fingerprint that the volume has.
func (f *Fingerprinter) LacksCTime(volid string) bool { return f.isOn(volid, "zfspool", "rbd") }

// Read returns what the storage reports about a volume, including its [Fingerprint].
func (f *Fingerprinter) Read(ctx context.Context, volid string) (seen SeenVolume, err error) {
	var unread error
	if f.LacksCTime(volid) {
		// After an error, only the storage's list can prove that the volume is missing.
		if seen, unread = f.ReadUsage(ctx, volid); unread == nil {
			return seen, nil
		}
	}
	disk := codec.Disk{Volume: volid}
	switch seen.Listing, err = f.listOf(ctx, volid).lookUp(volid); {
	case seen.CTime != 0 && disk.IsQcow2OnBlockDevice():
		// A block storage lists the size of a qcow2 volume only while the volume is active, so the fingerprint omits
		// the size.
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

// ReadUsage reads a volume's size and used space, and derives the volume's fingerprint from them. It does not list the
// storage.
func (f *Fingerprinter) ReadUsage(ctx context.Context, volid string) (SeenVolume, error) {
	size, used, err := f.c.Storage.Usage(ctx, f.guest.Node, volid)
	seen := SeenVolume{Size: size}
	switch {
	case err != nil, size == 0:
	case used == size, used > size && !f.LacksCTime(volid): // The used space cannot tell full volumes apart.
	case used == 0 && !f.isOn(volid, "rbd"):
		// RBD reports 0 until the first write after a snapshot, and many plugins always do.
	default:
		seen.Fingerprint = records.Fingerprint(fmt.Sprintf("%d used %d", size, used))
	}
	return seen, err
}
