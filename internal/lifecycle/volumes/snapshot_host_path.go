package volumes

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// HostPathError reports a bind mount or a host device, which prevents every snapshot of its guest.
type HostPathError struct{ Slot, Path string }

func (e *HostPathError) Error() string {
	return fmt.Sprintf("%s is %s on the node, which is not a volume of a storage", e.Slot, e.Path)
}

// CheckNoHostPath returns a [*HostPathError] if a mount point or a disk of a guest is a path on its node.
func CheckNoHostPath(config *guestconfig.Config) error {
	for _, slot := range slices.Sorted(maps.Keys(config.Current)) {
		var source string
		switch disk, err := codec.ParseDisk(config.Current[slot]); {
		case guestconfig.IsMount(slot):
			source = codec.ParseMount(config.Current[slot]).Volume
		case guestconfig.DiskSlots.Has(slot) && err == nil && !disk.IsCDROM():
			source = disk.Volume
		}
		if strings.HasPrefix(source, "/") {
			return &HostPathError{Slot: slot, Path: source}
		}
	}
	return nil
}
