package proxmox

import (
	"slices"

	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// FormatSubvolume is the format of a container's volume that is a directory instead of an image.
const FormatSubvolume = "subvol"

// StorageFeatures is what a type of storage can do with the volumes of guests. Each field is set
// only where it is certain, so a third-party plugin has none.
type StorageFeatures struct {
	// Files is set if images are files, which have snapshots only in the format qcow2.
	Files bool
	// Block is set if volumes are block devices, so that there are no subvolumes.
	Block bool
	// Thick is set if there are neither base images nor snapshots of raw volumes.
	Thick bool
	// BaseImages is set if a template's volumes are converted to base images.
	BaseImages bool
	// LinearSnapshots is set if only the most recent snapshot can be rolled back to.
	LinearSnapshots bool
	// Replicates is set if PVE replicates the volumes.
	Replicates bool
	// ZFSStreams is set if volumes are copied between nodes as ZFS streams, and in no other form.
	ZFSStreams bool
	// MigratesContainers is set if a container's volume can migrate although the storage is local.
	MigratesContainers bool
	// MigratesSnapshots is set if the storage's own snapshots migrate with a volume.
	MigratesSnapshots bool
	// LimitsSubvolumes is set if a subvolume can be given a size.
	LimitsSubvolumes bool
	// UnlinkableSubvolumes is set if a template's subvolume cannot have linked clones.
	UnlinkableSubvolumes bool
	// RawImages is set if images are raw although the storage has a path.
	RawImages bool
	// NoIOUring is set if a VM's disks do not use io_uring.
	NoIOUring bool
	// OpenedByPath is set if QEMU opens a volume as a file or device of the node, not with a network driver.
	OpenedByPath bool
}

var storageFeatures = map[string]StorageFeatures{
	"dir":         {Files: true, BaseImages: true, MigratesContainers: true, OpenedByPath: true},
	"nfs":         {Files: true, BaseImages: true, OpenedByPath: true},
	"cifs":        {Files: true, BaseImages: true, NoIOUring: true, OpenedByPath: true},
	"glusterfs":   {Files: true, BaseImages: true},
	"btrfs":       {BaseImages: true, MigratesContainers: true, MigratesSnapshots: true, UnlinkableSubvolumes: true, RawImages: true, OpenedByPath: true},
	"lvm":         {Block: true, Thick: true, MigratesContainers: true, NoIOUring: true, OpenedByPath: true},
	"lvmthin":     {Block: true, BaseImages: true, MigratesContainers: true, OpenedByPath: true},
	"iscsi":       {Block: true, Thick: true, OpenedByPath: true},
	"iscsidirect": {Block: true, Thick: true},
	"nvmeof":      {Block: true, Thick: true, OpenedByPath: true},
	"rbd":         {Block: true, BaseImages: true},
	"zfs":         {Block: true, BaseImages: true, LinearSnapshots: true}, // ZFS over iSCSI.
	"zfspool": {
		BaseImages: true, LinearSnapshots: true, Replicates: true, ZFSStreams: true,
		MigratesContainers: true, MigratesSnapshots: true, LimitsSubvolumes: true, OpenedByPath: true,
	},
}

// FeaturesOf returns what a type of storage can do.
func FeaturesOf(storageType string) StorageFeatures { return storageFeatures[storageType] }

// Features returns what the storage's type can do.
func (s NodeStorage) Features() StorageFeatures { return FeaturesOf(s.Type) }

// HasOnlyLUNs reports whether the storage offers the LUNs of an iSCSI or NVMe-oF target, and cannot create volumes.
func (s NodeStorage) HasOnlyLUNs() bool {
	return s.Type == "iscsi" || s.Type == "iscsidirect" || s.Type == "nvmeof"
}

// LacksSnapshots reports whether a volume on the storage certainly cannot have snapshots. format is
// "" if it is not known.
func (s NodeStorage) LacksSnapshots(format string) bool {
	needsQcow2 := s.Features().Thick || s.Features().Files
	isOtherFormat := format != "" && format != "qcow2"
	return needsQcow2 && (isOtherFormat || !slices.Contains(s.Formats.Supported(), "qcow2"))
}

// LacksLinkedClones reports whether a template's volume on the storage certainly cannot have linked
// clones.
func (s NodeStorage) LacksLinkedClones(kind guestconfig.Kind, format string) bool {
	features := s.Features()
	if kind != guestconfig.KindContainer {
		return features.Thick
	}
	isUnlinkableSubvolume := features.UnlinkableSubvolumes && format == FormatSubvolume
	return features.Thick || features.Files || isUnlinkableSubvolume
}

// CopiesSnapshots reports whether a migration can copy a local volume with its snapshots.
func (s NodeStorage) CopiesSnapshots(format string) bool {
	switch format {
	case "qcow2":
		return !s.Features().Thick // There, each snapshot is a volume of its own.
	case "vmdk":
		return false
	}
	return s.Features().MigratesSnapshots
}
