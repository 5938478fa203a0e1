package vm

import (
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

// storagesOfNewVM returns every storage that a new VM's volumes may be on, or nil if that is not known.
func (d *vmDraft) storagesOfNewVM() []string {
	if !d.Creates() || len(settings.Entries(d.Config.Values["replication"])) == 0 {
		return nil
	}
	volumes := slices.Collect(maps.Values(d.Config.Disks()))
	for _, g := range volumeGroups {
		volumes = append(volumes, d.Config.Values[g.Name])
	}
	deciding := []attr.Value{d.Config.Values["storage"], d.Config.Values["disks"]}
	for _, volume := range volumes {
		deciding = append(deciding, volume, settings.Fields(volume)["storage"])
	}
	if slices.ContainsFunc(deciding, func(v attr.Value) bool { return v != nil && v.IsUnknown() }) {
		return nil
	}
	names := slices.Collect(maps.Keys(d.storages()))
	if !inherits(d.Plan) || d.storage() != "" {
		return names
	}
	if d.source == nil || bootStorage(d.source) == "" {
		return nil
	}
	for _, volid := range d.source.Volumes() {
		names = append(names, codec.Disk{Volume: volid}.Storage())
	}
	return names
}
