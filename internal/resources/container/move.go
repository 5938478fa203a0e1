package container

import (
	"context"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/container/ctmodel"
)

// moveVolumes moves volumes to their configured storages.
func (a *containerApply) moveVolumes(ctx context.Context, config *guestconfig.Config) error {
	storages := a.changedValues("storage")
	for _, slot := range slices.Sorted(maps.Keys(storages)) {
		if !ctmodel.IsElsewhere(codec.ParseMount(config.Get(slot)), storages[slot]) || guests.IsOutgoing(config, slot) {
			continue
		}
		if err := a.Volumes.Move(ctx, slot, settings.TextOf(storages[slot]), ""); err != nil {
			return err
		}
	}
	return nil
}
