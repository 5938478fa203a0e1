package proxmox

import (
	"slices"

	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Btrfs is the type of a storage on that file system.
const Btrfs = "btrfs"

// FormatSubvolume is the format of a container's volume that is a directory instead of an image.
const FormatSubvolume = "subvol"

var (
	// thickStorages have neither base images nor snapshots of raw volumes.
	thickStorages = []string{"lvm", "iscsi", "iscsidirect"}
	// directoryStorages keep images as files, and have snapshots only inside qcow2 files.
	directoryStorages = []string{"dir", "nfs", "cifs", "glusterfs"}
)

// LacksSnapshots reports whether a volume on the storage certainly cannot have snapshots. format is
// "" if it is not known.
func (s NodeStorage) LacksSnapshots(format string) bool {
	if !slices.Contains(thickStorages, s.Type) && !slices.Contains(directoryStorages, s.Type) {
		return false
	}
	return format != "" && format != "qcow2" || !slices.Contains(s.Formats.Supported(), "qcow2")
}

// LacksLinkedClones reports whether a template's volume on the storage certainly cannot have linked
// clones.
func (s NodeStorage) LacksLinkedClones(kind guestconfig.Kind, format string) bool {
	return slices.Contains(thickStorages, s.Type) ||
		kind == guestconfig.KindContainer && (slices.Contains(directoryStorages, s.Type) || s.Type == Btrfs && format == FormatSubvolume)
}
