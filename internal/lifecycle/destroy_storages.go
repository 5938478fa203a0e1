package lifecycle

import (
	"context"
	"fmt"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/runfacts"
)

// PVE 9 destroys a VM even if the storage of some of its volumes was removed from the cluster. Nothing refers to
// those volumes afterwards.

// MissingStorageError reports that a guest was not destroyed, because a storage was removed and the guest's volumes
// on it would be left behind.
type MissingStorageError struct{ Storage string }

func (e *MissingStorageError) Error() string {
	return fmt.Sprintf("storage %s was deleted, so the guest's volumes on it would be left behind. "+
		"Add the storage again, and make the guest refer to its resource or name that in depends_on. "+
		"If the storage is gone for good, detach the volumes in Proxmox VE", e.Storage)
}

// deletedStorage is the set of the storages that this run deletes.
var deletedStorage runfacts.Set[string]

// RecordStorageDeleted records that this run deletes a storage, so that [Destroy] checks whether it
// still exists.
func RecordStorageDeleted(c *proxmox.Client, storage string) { deletedStorage.Add(c.Facts, storage) }

// CheckStorages returns a [*MissingStorageError] if a storage of the guest's volumes no longer exists. It asks the
// node only about storages that the cluster does not list, because a request for an offline storage is slow to fail.
func CheckStorages(ctx context.Context, c *proxmox.Client, config *guestconfig.Config, content string) error {
	for _, storage := range ownStorages(config) {
		// A storage that the cluster does not list yet is accepted only if this provider process has planned its
		// creation. The refresh before a destroy runs in another process, and plans storages that are never created.
		isAdded := c.Facts.Objects(string(proxmox.StoragesPath))[storage].IsOwn
		_, isListed, _ := c.View.StorageConfig(ctx, storage) // After an error, the storage counts as unlisted.
		if isListed || isAdded {
			continue
		}
		if _, err := c.View.Files(ctx, config.Node, storage, content); apierrors.IsDeletedStorage(err) {
			return &MissingStorageError{Storage: storage}
		}
	}
	return nil
}

// checkDeletedStorages is like [CheckStorages], but checks only the storages that this run deletes, and bypasses the
// cache.
func checkDeletedStorages(ctx context.Context, c *proxmox.Client, config *guestconfig.Config) error {
	for _, storage := range ownStorages(config) {
		if !deletedStorage.Has(c.Facts, storage) {
			continue
		}
		if _, err := c.Storage.Content(ctx, config.Node, storage, ""); apierrors.IsDeletedStorage(err) {
			return &MissingStorageError{Storage: storage}
		}
	}
	return nil
}
