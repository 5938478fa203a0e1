package lifecycle

import (
	"context"
	"slices"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// When a key of a container is deleted, PVE keeps the key's pending value, and applies it at the next start. Only a
// revert drops the pending value, and one request cannot both revert and delete a key. For a VM, PVE drops the
// pending value by itself.

// deletedKeysWithPendingValue returns the keys of a container that an update deletes, and whose pending values PVE
// would keep.
func deletedKeysWithPendingValue(config *guestconfig.Config, update proxmox.ConfigUpdate) []string {
	if config.Kind != guestconfig.KindContainer {
		return nil
	}
	return keysIn(config.Pending, update.Delete)
}

// deleteWithPendingValues reverts the pending values of a container's keys, and then deletes the keys. It returns a
// proof of ownership for the next change. The deletion is a separate request, so that it is not left half done if PVE
// rejects another key.
func deleteWithPendingValues(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned, keys []string) (*proxmox.Owned, error) {
	send := func(own *proxmox.Owned, update proxmox.ConfigUpdate) error {
		if IsEmptyUpdate(update) {
			return nil
		}
		return c.Containers.Update(ctx, own, update)
	}
	_, err := Perform(ctx, c, guest, own, func(own *proxmox.Owned) error {
		return send(own, proxmox.ConfigUpdate{Revert: keysIn(own.Config().Pending, keys)})
	})
	if err != nil {
		return nil, err
	}
	_, err = Perform(ctx, c, guest, nil, func(own *proxmox.Owned) error {
		return send(own, proxmox.ConfigUpdate{Delete: keysIn(own.Config().WantedValues(), keys)})
	})
	if err != nil {
		return nil, err
	}
	return c.Gate.Own(ctx, guest)
}

// keysIn returns the keys that have a non-empty value in values.
func keysIn(values map[string]string, keys []string) []string {
	return slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return values[key] == "" })
}
