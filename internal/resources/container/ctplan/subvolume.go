package ctplan

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/resources/container/ctmodel"
	"terraform-provider-proxmox/internal/tfbase/forecast"
)

// A volume with size_gib = 0 is a subvolume without a limit. Only ZFS can give it a size later, or
// reassign it to another container.

func isUnlimited(mount codec.Mount) bool {
	return mount.IsVolume() && mount.Size != nil && *mount.Size == 0
}

// storageType returns the type of a storage on the container's node, or "" if it is not known.
func storageType(ctx context.Context, c *guestplan.Change, name string) string {
	storages, _ := c.Client.View.Storages(ctx, c.Node) // The storage check reports any error.
	return storages.Named(name).Type
}

// firstStorage returns the storage that a slot's volume is on before the apply grows and moves it.
// A restore puts all volumes on one storage.
func firstStorage(c *guestplan.Change, slot string) string {
	own, target := codec.ParseMount(deviceOf(c, slot)).Storage(), ctmodel.VolumeValues(c.Config, "storage")[ctmodel.RootSlot]
	switch {
	case own == "" || !c.Creates():
		return own
	case target != nil && target.IsUnknown():
		return ""
	case guests.IsRestored(c.Config):
		own = codec.ParseMount(deviceOf(c, ctmodel.RootSlot)).Storage()
	}
	return cmp.Or(ctmodel.StorageOfClone(c.Config, c.Defaults), own)
}

// checkUnlimited rejects volumes without a size limit that their storage cannot create or resize.
func checkUnlimited(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if !checkUnlimitedInSource(ctx, c, f) {
		return
	}
	configured := ctmodel.VolumeValues(c.Config, "storage")
	for slot, want := range ctmodel.VolumeValues(c.Config, "size_gib") {
		here, first := ctmodel.VolumeAt(slot).AtName("size_gib"), firstStorage(c, slot)
		was := isUnlimited(codec.ParseMount(deviceOf(c, slot))) && keepsVolume(c, slot)
		switch sized := settings.IsKnown(want) && settings.BytesOf(want) > 0; {
		case was && sized:
			if found := storageType(ctx, c, first); found != "" && !proxmox.FeaturesOf(found).LimitsSubvolumes {
				f.Forecast(forecast.Storage.Finds(here, fmt.Sprintf("Cannot give %s a size: it is a subvolume without a limit", slot),
					fmt.Sprintf("Proxmox VE can limit a subvolume only on ZFS, and %s is %s. Keep size_gib = 0, or move the volume to a ZFS storage in an earlier apply.", first, found)))
			}
		case sized, want != nil && want.IsUnknown(), !was && !settings.IsKnown(want), configured[slot] != nil && configured[slot].IsUnknown():
		default:
			name := cmp.Or(settings.TextOf(configured[slot]), first, c.Defaults.Storage)
			if found := storageType(ctx, c, name); proxmox.FeaturesOf(found).Block {
				f.Forecast(forecast.Storage.Finds(here, fmt.Sprintf("Cannot put %s on %s without a size", slot, name),
					fmt.Sprintf("size_gib = 0 is a subvolume without a limit, which needs a ZFS, Btrfs or directory storage; %s is %s. Set a size, or choose another storage.", name, found)))
			}
		}
	}
}

// checkUnlimitedInSource rejects a clone or a restore that would copy a volume without a size limit
// to a block storage. PVE copies it with the source's size, whatever is configured. It reports
// whether there is no such volume.
func checkUnlimitedInSource(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) bool {
	if c.Source == nil {
		return true
	}
	attribute, mounts := "clone_from", c.Source.Mounts()
	if guests.IsRestored(c.Config) {
		attribute = "restore_from"
	}
	for _, slot := range slices.Sorted(maps.Keys(mounts)) {
		if !isUnlimited(mounts[slot]) {
			continue
		}
		name := firstStorage(c, slot)
		if found := storageType(ctx, c, name); proxmox.FeaturesOf(found).Block {
			f.Forecast(forecast.Storage.Finds(settings.At(attribute), fmt.Sprintf("Cannot copy the container to %s: %s has no size limit", name, slot),
				fmt.Sprintf("Proxmox VE first copies all volumes to one storage with their original sizes, and %s is %s, where a volume needs a size. "+
					"Set root_volume.storage to a ZFS, Btrfs or directory storage. From ZFS, a volume can move to %[1]s once it has a size_gib.", name, found)))
			return false
		}
	}
	return true
}
