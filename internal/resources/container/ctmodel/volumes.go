package ctmodel

import (
	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

// VolumeValues returns one attribute of each configured volume, by slot.
func VolumeValues(d settings.Document, name string) map[string]attr.Value {
	values := map[string]attr.Value{RootSlot: settings.Fields(d.Values["root_volume"])[name]}
	for slot, mount := range d.MountPoints() {
		if !mount.IsUnknown() {
			values[slot] = settings.Fields(mount)[name]
		}
	}
	return values
}

// VolumeAt returns the attribute path of a volume.
func VolumeAt(slot string) path.Path {
	if slot == RootSlot {
		return settings.At("root_volume")
	}
	return settings.At("mount_points").AtMapKey(slot)
}

// IsElsewhere reports whether a volume is on a different storage than configured.
func IsElsewhere(volume codec.Mount, storage attr.Value) bool {
	return settings.IsKnown(storage) && volume.Storage() != "" && volume.Storage() != settings.TextOf(storage)
}
