package container

import (
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/engine/settings"
)

// storagesOfNewContainer returns every storage that a new container's volumes may be on, or nil if
// that is not known.
func (d *containerDraft) storagesOfNewContainer() []string {
	mounts := d.Config.Values["mount_points"]
	if !d.Creates() || isUnknown(mounts) {
		return nil
	}
	for _, volume := range append(slices.Collect(maps.Values(settings.Entries(mounts))), d.Config.Values["root_volume"]) {
		if isUnknown(volume) || isUnknown(settings.Fields(volume)["storage"]) {
			return nil
		}
	}
	names := slices.Collect(maps.Keys(d.storages()))
	if !inherits(d.Config) || storageOfClone(d.Config, d.Defaults) != "" {
		return names
	}
	if d.source == nil {
		return nil
	}
	for _, mount := range d.source.Mounts() {
		names = append(names, mount.Storage())
	}
	return names
}
