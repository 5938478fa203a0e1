package guests

import (
	"fmt"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

// MustGrow reports whether a volume is known to be smaller than configured. An actual size of 0 means that the size is
// not known.
func MustGrow(actual codec.Size, configured attr.Value) bool {
	size := settings.BytesOf(configured)
	areSizesKnown := settings.IsKnown(configured) && actual != 0
	isSmaller := areSizesKnown && actual < size
	return isSmaller && !actual.Satisfies(size) && !actual.MayCover(size)
}

// DescribeMissing explains why no volume can be added to a guest that refers to missing volumes.
func DescribeMissing(volids []string) string {
	return fmt.Sprintf("it refers to %s, which the storage does not have, and a new volume could get that name and be in two slots", strings.Join(volids, ", "))
}

// IsOwnVolume reports whether a device has a volume that PVE deletes with the guest.
func (k *Kind) IsOwnVolume(vmid int, slot, device string) bool {
	volid := codec.VolumeIn(device)
	isVolume := slot == RootSlot || k.IsVolume(slot, device)
	return isVolume && (codec.MayBelongTo(volid, vmid) || codec.RequestsVolume(volid)) // A pending mount point may have no volume yet.
}

// RootSlot is the slot of a container's root volume.
const RootSlot = "rootfs"
