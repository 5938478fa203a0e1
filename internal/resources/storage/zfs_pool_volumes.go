package storage

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/runfacts"
)

// deletedStorages has what was left on the storages that this run deletes. The CLI deletes a storage before the
// pool that it refers to, and then nothing lists its volumes.
type deletedStorages struct {
	mu  sync.Mutex
	all []deletedStorage
}

type deletedStorage struct {
	config  proxmox.Object
	content storageContent
}

func rememberContent(c *objects.Change, content storageContent) {
	config := proxmox.Object{"storage": c.State.Text("name"), "type": storageTypeOf(c.State)}
	fields := settings.Fields(c.State.Values[config["type"]])
	for _, key := range []string{"pool", "path"} {
		config[key] = settings.TextOf(fields[key])
	}
	deleted := runfacts.Of[deletedStorages](c.Client.Facts)
	deleted.mu.Lock()
	defer deleted.mu.Unlock()
	deleted.all = append(deleted.all, deletedStorage{config, content})
}

func storagesDeletedBy(client *proxmox.Client) []deletedStorage {
	deleted := runfacts.Of[deletedStorages](client.Facts)
	deleted.mu.Lock()
	defer deleted.mu.Unlock()
	return slices.Clone(deleted.all)
}

// isOnZpool reports whether a storage is on a dataset of a pool, or is a directory below a mount point of the pool:
// the usual one, or that of one of all storages.
func isOnZpool(s proxmox.Object, pool string, all []proxmox.Object) bool {
	isDataset := func(s proxmox.Object) bool {
		return s["type"] == "zfspool" && strings.HasPrefix(s["pool"]+"/", pool+"/")
	}
	isBelow := func(dir string) bool { return strings.HasPrefix(path.Clean(s["path"])+"/", path.Clean(dir)+"/") }
	isMounted := func(other proxmox.Object) bool { return isDataset(other) && isBelow(other["mountpoint"]) }
	if s["type"] == "dir" {
		return isBelow("/"+pool) || slices.ContainsFunc(all, isMounted)
	}
	return isDataset(s)
}

// volumesOnZpool returns the volumes and files of the storages on a pool. For a pool that is kept, it skips
// the storages that cannot be listed.
func volumesOnZpool(ctx context.Context, client *proxmox.Client, at map[string]string, isKept bool) ([]proxmox.Volume, error) {
	storages, err := client.Objects.ReadShared(ctx, storagesPath, nil, nil)
	if err != nil {
		return nil, err
	}
	var found []proxmox.Volume
	vanished := map[string]bool{}
	for _, s := range storages {
		excludesNode := s["nodes"] != "" && !slices.Contains(strings.Split(s["nodes"], ","), at["node"])
		if !isOnZpool(s, at["name"], storages) || excludesNode {
			continue
		}
		volumes, err := wholeContent(ctx, client, at["node"], s["storage"])
		if apierrors.IsDeletedStorage(err) {
			vanished[s["storage"]] = true
			continue
		}
		if err != nil && !isKept {
			return nil, fmt.Errorf("storage %s is on it, and may have volumes: %w", s["storage"], err)
		}
		found = append(found, volumes...)
	}
	for _, s := range storagesDeletedBy(client) {
		name := s.config["storage"]
		exists := !vanished[name] && slices.ContainsFunc(storages, func(other proxmox.Object) bool { return other["storage"] == name })
		if isKept || exists || !isOnZpool(s.config, at["name"], storages) {
			continue
		}
		if left := s.content.byNode[at["node"]]; len(left) > 0 {
			return nil, fmt.Errorf("this apply has deleted storage %s, which still had volumes on it, such as %s. Add the storage again, and move or delete them",
				name, left[0].VolID)
		}
		if slices.Contains(s.content.unlistedOn, at["node"]) {
			return nil, fmt.Errorf("this apply has deleted storage %s, and could not list its volumes before that. Check with `zfs list -r %s` on the node, and destroy again",
				name, at["name"])
		}
	}
	slices.SortFunc(found, func(a, b proxmox.Volume) int { return strings.Compare(a.VolID, b.VolID) })
	return found, nil
}

// wholeContent lists a storage, and fails if PVE may have left out volumes that the token cannot access.
func wholeContent(ctx context.Context, client *proxmox.Client, node, storage string) ([]proxmox.Volume, error) {
	volumes, err := client.Storage.Content(ctx, node, storage, "")
	if err != nil {
		return nil, fmt.Errorf("enable that storage first, or delete it if it has nothing that you need. Listing its volumes failed: %w", err)
	}
	permissions, err := client.View.Permissions(ctx)
	if err == nil && !permissions.Holds("/storage/"+storage, "Datastore.Allocate") {
		err = fmt.Errorf("grant Datastore.Allocate on /storage/%s, which is needed to see them all", storage)
	}
	return volumes, err
}
