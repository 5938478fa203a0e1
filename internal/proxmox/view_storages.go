package proxmox

import (
	"context"
	"maps"
	"slices"
	"time"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/sharedread"
	"terraform-provider-proxmox/internal/proxmox/wire"
)

// slowStoragesTTL is how long a node is not asked for its storages again after that timed out.
const slowStoragesTTL = 10 * time.Minute

// Storages lists the storages of a node.
//
// The node probes every storage for that list, so a single slow one makes it time out. The list
// then comes from the cluster's configuration, and is [NodeStorage.Unprobed].
func (v *View) Storages(ctx context.Context, node string) (NodeStorages, error) {
	storages, err := shared(ctx, v, storagesKey(node), func(ctx context.Context) (NodeStorages, error) {
		v.mu.Lock()
		timedOut := v.slowStorages[node]
		v.mu.Unlock()
		if v.c.Clock.Now().Sub(timedOut) < slowStoragesTTL {
			return v.configuredStorages(ctx, node)
		}
		storages, err := v.c.Storage.List(wire.WithoutTimeoutRetry(ctx), node)
		if !apierrors.IsReadTimeout(err) {
			return storages, err
		}
		if _, err := v.c.Nodes.Version(ctx, node); err != nil {
			return nil, err // The node itself does not respond.
		}
		v.mu.Lock()
		v.slowStorages[node] = v.c.Clock.Now()
		v.mu.Unlock()
		return v.configuredStorages(ctx, node)
	})
	if err != nil {
		return nil, err
	}
	return v.withPlannedStorages(ctx, node, storages)
}

func storagesKey(node string) viewKey[NodeStorages] {
	return viewKey[NodeStorages]{viewID{what: "storages", node: node}}
}

// FreshStorages is like [View.Storages], but ignores a cached list.
func (v *View) FreshStorages(ctx context.Context, node string) (NodeStorages, error) {
	v.mu.Lock()
	delete(v.entries, storagesKey(node))
	v.mu.Unlock()
	return v.Storages(ctx, node)
}

// configuredStorages derives a node's storages from the cluster's configuration.
func (v *View) configuredStorages(ctx context.Context, node string) (NodeStorages, error) {
	configs, err := v.c.Storage.Configs(ctx)
	storages := make(NodeStorages, len(configs))
	for i, c := range configs {
		storages[i] = c.on(node)
	}
	return storages, err
}

// on returns the storage as a node would list it.
func (c StorageConfig) on(node string) NodeStorage {
	enabled := !c.Disabled && codec.Bool(includesNode(c.Nodes, node))
	return NodeStorage{
		Storage: c.Storage, Type: c.Type, Content: c.Content, Shared: c.Shared, Formats: c.formats(),
		Enabled: enabled, Active: enabled, Unprobed: true,
	}
}

// dropStorages invalidates the lists of storages and of their files, after a storage has changed.
func (v *View) dropStorages() {
	v.mu.Lock()
	defer v.mu.Unlock()
	maps.DeleteFunc(v.entries, isAboutStorages)
}

// dropStorage is [View.dropStorages] after a deletion. It takes the storage out of the nodes' lists and keeps the rest of
// them, because a node probes all its storages for such a list.
func (v *View) dropStorage(name string) {
	kept := map[anyKey]*viewEntry{}
	v.mu.Lock()
	defer v.mu.Unlock()
	for key, entry := range v.entries {
		if key.of().what != "storages" || !entry.Ended() || entry.Err != nil {
			continue
		}
		rest := *entry
		rest.Read = sharedread.Of(slices.DeleteFunc(slices.Clone(entry.Value.(NodeStorages)), func(each NodeStorage) bool { return each.Storage == name }))
		kept[key] = &rest
	}
	maps.DeleteFunc(v.entries, isAboutStorages)
	maps.Copy(v.entries, kept)
}

func isAboutStorages(key anyKey, _ *viewEntry) bool {
	return slices.Contains([]string{"storages", "storage configs", "storage types", "files"}, key.of().what)
}

// formats returns the formats of VM disks that the storage's type supports.
func (c StorageConfig) formats() codec.DiskFormats {
	switch {
	case FeaturesOf(c.Type).Files, c.Path != "" && !FeaturesOf(c.Type).RawImages:
		return codec.DiskFormats{"qcow2", "raw", "vmdk"}
	case bool(c.VolumeChains):
		return codec.DiskFormats{"qcow2", "raw"}
	}
	return codec.DiskFormats{"raw"}
}
