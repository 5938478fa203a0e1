package proxmox

import (
	"context"
	"slices"
	"time"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/wire"
)

// slowStoragesTTL is how long a node is not asked for its storages again after that timed out.
const slowStoragesTTL = 10 * time.Minute

// Storages lists the storages of a node.
//
// The node probes every storage for that list, so a single slow one makes it time out. The list
// then comes from the cluster's configuration, and is [NodeStorage.Unprobed].
func (v *View) Storages(ctx context.Context, node string) (NodeStorages, error) {
	return shared(ctx, v, storagesKey(node), func(ctx context.Context) (NodeStorages, error) {
		v.mu.Lock()
		timedOut := v.slowStorages[node]
		v.mu.Unlock()
		if v.c.Clock.Now().Sub(timedOut) < slowStoragesTTL {
			return v.configuredStorages(ctx, node)
		}
		storages, err := v.c.Storage.List(wire.WithoutTimeoutRetry(ctx), node)
		if !apierrors.IsProxyTimeout(err) {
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
		enabled := !c.Disabled && codec.Bool(len(c.Nodes) == 0 || slices.Contains(c.Nodes, node))
		storages[i] = NodeStorage{
			Storage: c.Storage, Type: c.Type, Content: c.Content, Shared: c.Shared, Formats: c.formats(),
			Enabled: enabled, Active: enabled, Unprobed: true,
		}
	}
	return storages, err
}

// formats returns the formats of VM disks that the storage's type supports.
func (c StorageConfig) formats() codec.DiskFormats {
	switch {
	case c.Path != "" && !FeaturesOf(c.Type).RawImages:
		return codec.DiskFormats{"qcow2", "raw", "vmdk"}
	case bool(c.VolumeChains):
		return codec.DiskFormats{"qcow2", "raw"}
	}
	return codec.DiskFormats{"raw"}
}
