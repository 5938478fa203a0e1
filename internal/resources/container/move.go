package container

import (
	"context"
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/container/ctmodel"
)

// moveVolumes moves volumes to their configured storages.
func (a *containerApply) moveVolumes(ctx context.Context, config *guestconfig.Config) error {
	storages := a.changedValues("storage")
	maps.DeleteFunc(storages, func(slot string, storage attr.Value) bool {
		return !ctmodel.IsElsewhere(codec.ParseMount(config.Get(slot)), storage) || guests.IsOutgoing(config, slot)
	})
	move := func() error {
		for _, slot := range slices.Sorted(maps.Keys(storages)) {
			if err := a.Volumes.Move(ctx, slot, settings.TextOf(storages[slot]), ""); err != nil {
				return err
			}
		}
		return nil
	}
	if len(storages) == 0 || config.Get(guests.ProtectionName) != "1" {
		return move()
	}
	// PVE 9.3 moves no volume of a protected container.
	if a.AwaitsSettings() {
		return a.Config.WithoutProtection(ctx, config, move)
	}
	if err := a.Config.Unprotect(ctx); err != nil {
		return err
	}
	return move()
}
