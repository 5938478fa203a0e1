package codec

import "strings"

// Mount is the "rootfs" or an "mpN" of a container. Pointers are nil for properties that are not
// set.
type Mount struct {
	Props

	// Volume is the volume ID, "storage:size" for a new volume (size in GiB), or a directory (a
	// bind mount) or device on the node.
	Volume string
	// Path is the mount path. A root volume has none.
	Path *string
	// Size is the volume's size as recorded by PVE.
	Size   *Size
	Backup *bool
}

// ParseMount parses a mount point's property string. If it is invalid, only Volume is set.
func ParseMount(s string) Mount {
	volume, _, _ := strings.Cut(s, ",")
	props, err := ParseProps(s)
	if err != nil {
		return Mount{Volume: volume}
	}
	size, sizeErr := props.size()
	backup, backupErr := props.boolean("backup")
	if sizeErr != nil || backupErr != nil {
		return Mount{Volume: volume}
	}
	return Mount{Props: props, Volume: props.defaultValue("volume"), Path: props.text("mp"), Size: size, Backup: backup}
}

// IsVolume reports whether the mount is a storage volume rather than a bind mount or a device.
func (m Mount) IsVolume() bool { return !strings.HasPrefix(m.Volume, "/") }

// Storage returns the volume's storage, or "" for a bind mount or a device.
func (m Mount) Storage() string {
	storage, _, _ := strings.Cut(m.Volume, ":")
	if !m.IsVolume() {
		return ""
	}
	return storage
}

// IsDirectorySubvolume reports whether the volume is a subvolume on a directory or Btrfs storage.
func (m Mount) IsDirectorySubvolume() bool {
	return m.IsVolume() && strings.HasSuffix(m.Volume, ".subvol")
}
