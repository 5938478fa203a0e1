package ctmodel

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// HasData reports whether a backup has the data of a slot. The backup may be nil.
func HasData(backup *guestconfig.Config, slot string) bool {
	if backup == nil || !guestconfig.IsMount(slot) || backup.Get(slot) == "" {
		return false
	}
	included, _ := InBackup{}.Get(backup.Get(slot))
	return slot == RootSlot || included == "1"
}

// RestoreSettings returns the keys with which an existing container is restored from a backup: a new volume for each
// slot that the backup has data for, and the interfaces with the container's MAC addresses. The argument had is the
// container's present configuration, by key.
func RestoreSettings(config settings.Document, backup *guestconfig.Config, vmid int, had map[string]string) (map[string]string, error) {
	values := map[string]string{}
	for slot := range config.Network() {
		if had[slot] != "" {
			values[slot] = had[slot]
		}
	}
	for _, key := range slices.Sorted(maps.Keys(backup.Current)) {
		var err error
		switch address := (settings.Prop{Name: "hwaddr"}); {
		case HasData(backup, key):
			values[key], err = restoredVolume(config, key, backup.Get(key), vmid, had[key])
		case guestconfig.NetworkSlots.Has(key):
			values[key] = backup.Get(key)
			if mac, _ := address.Get(had[key]); mac != "" {
				values[key], err = address.Put(values[key], mac)
			}
		}
		if err != nil {
			return nil, fmt.Errorf("%s in the backup: %w", key, err)
		}
	}
	return values, nil
}

// restoredVolume returns a mount point of a backup with a request for a new volume. Unless they are configured, it stays
// on the storage of the present volume, and has the size in the backup.
func restoredVolume(config settings.Document, slot, backedUp string, vmid int, present string) (string, error) {
	saved, storage := codec.ParseMount(backedUp), settings.TextOf(VolumeValues(config, "storage")[slot])
	if mount := codec.ParseMount(present); storage == "" && codec.MayBelongTo(mount.Volume, vmid) {
		storage = mount.Storage()
	}
	size := *cmp.Or(saved.Size, codec.ParseMount(present).Size, new(codec.Size(DefaultRootGiB<<30)))
	if configured := VolumeValues(config, "size_gib")[slot]; settings.IsKnown(configured) {
		size = settings.BytesOf(configured)
	}
	request, err := codec.NewVolume(cmp.Or(storage, saved.Storage()), strconv.FormatFloat(float64(size)/(1<<30), 'f', -1, 64))
	if err != nil {
		return "", err
	}
	value, err := settings.Prop{Name: "volume", Bare: true}.Put(backedUp, request)
	if err != nil {
		return "", err
	}
	return settings.Prop{Name: "size"}.Drop(value)
}
