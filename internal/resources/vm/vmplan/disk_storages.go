package vmplan

import (
	"cmp"
	"context"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
)

// planDiskStorages finds the storages of the disks whose aio or cache may only spell out a default. recorded has those
// of the last apply. It makes no call unless a disk changes or the VM migrates.
func (d *vmDraft) planDiskStorages(ctx context.Context, recorded map[string]settings.DiskStorage) {
	if d.Client == nil || !d.UpdatesInPlace() {
		return
	}
	mayRead := d.Differs("disks") || d.Moves()
	if !mayRead && len(recorded) == 0 {
		return
	}
	typeOf := func(slot, storage string) string {
		if last := recorded[slot]; last.Name == storage && last.Type != predict.Unnamed && last.Type != "" {
			return last.Type
		}
		if !mayRead {
			return ""
		}
		config, _, _ := d.Client.View.StorageConfig(ctx, storage) // Without a type, the value is written.
		return config.Type
	}
	d.Decided.DiskStorages = map[string]settings.DiskStorage{}
	for _, volume := range d.StoredVolumes() {
		disk := settings.Fields(d.Config.Disks()[volume.Slot])
		if settings.IsNull(disk["aio"]) && settings.TextOf(disk["cache"]) != "none" {
			continue
		}
		source := volume.Storage()
		storage := settings.DiskStorage{Name: cmp.Or(volume.Wanted, d.Decided.StorageMap.Of(source)), PriorType: typeOf(volume.Slot, source)}
		if !d.Decided.Rebuild.Runs() { // That writes all options of the disks.
			storage.Type = typeOf(volume.Slot, storage.Name)
		}
		if hasUnknownTarget := storage.Name != source && storage.Type == ""; hasUnknownTarget || settings.IsUnknown(disk["cache"]) {
			storage.Type = predict.Unnamed
		}
		d.Decided.DiskStorages[volume.Slot] = storage
	}
}
