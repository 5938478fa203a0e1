package proxmox

import (
	"cmp"
	"context"
	"slices"

	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/runfacts"
)

// after returns a storage with its planned values. What another process has planned may come later, and so takes
// nothing from an existing storage.
func (c StorageConfig) after(planned runfacts.Object) StorageConfig {
	was, values := c, planned.Values
	c.Storage, c.Type = planned.ID, cmp.Or(values["type"], c.Type)
	c.Disabled, c.Nodes = values["disable"] == "1", plannedNodes(values["nodes"])
	if content, isSet := values["content"]; isSet {
		c.Content = codec.SplitList(content)
	}
	c.Retention = cmp.Or(Retention(values["prune-backups"]), c.Retention)
	if limit, isSet := values["max-protected-backups"]; isSet {
		c.MaxProtected = codec.Text(limit)
	}
	for key, flag := range map[string]*codec.Bool{"shared": &c.Shared, "snapshot-as-volume-chain": &c.VolumeChains, "saferemove": &c.WipesRemoved} {
		if value, isSet := values[key]; isSet {
			*flag = value == "1" || value == UnknownValue
		}
	}
	if planned.IsOwn || was.Storage == "" {
		return c
	}
	union := func(a, b NameList) NameList { return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b)))) }
	was.Disabled, was.Content = was.Disabled && c.Disabled, union(was.Content, c.Content)
	was.WipesRemoved = was.WipesRemoved || c.WipesRemoved
	if was.MaxProtected != c.MaxProtected {
		was.MaxProtected = UnknownValue
	}
	isEverywhere := len(was.Nodes) == 0 || len(c.Nodes) == 0
	if was.Nodes = union(was.Nodes, c.Nodes); isEverywhere {
		was.Nodes = nil
	}
	return was
}

// withPlannedConfigs returns the cluster's storages with the planned changes.
func (v *View) withPlannedConfigs(configs []StorageConfig) []StorageConfig {
	for _, planned := range v.planned(StoragesPath) {
		configs = slices.Clone(configs)
		if i := slices.IndexFunc(configs, func(each StorageConfig) bool { return each.Storage == planned.ID }); i >= 0 {
			configs[i] = configs[i].after(planned)
		} else {
			configs = append(configs, StorageConfig{}.after(planned))
		}
	}
	return configs
}

// withPlannedStorages returns a node's storages with the planned changes.
func (v *View) withPlannedStorages(ctx context.Context, node string, storages NodeStorages) (NodeStorages, error) {
	for _, planned := range v.planned(StoragesPath) {
		config, _, err := v.StorageConfig(ctx, planned.ID)
		if err != nil {
			return nil, err
		}
		now, then := storages.Named(planned.ID), config.on(node)
		then.isPlanned = true
		if bool(now.Enabled && then.Enabled) && now.Type == then.Type {
			now.isPlanned, now.currentContent = true, now.Content
			now.Content, now.Shared = then.Content, then.Shared
			then = now
		}
		storages = append(slices.DeleteFunc(slices.Clone(storages), func(each NodeStorage) bool { return each.Storage == planned.ID }), then)
	}
	return storages, nil
}

// Awaits reports whether only the plan lets the node use the storage for a content type. PVE does not list such files yet.
func (s NodeStorage) Awaits(content string) bool {
	return s.isPlanned && s.Allows(content) && !AllowsContent(s.currentContent, content)
}

// Awaits is [NodeStorage.Awaits] by name. It makes no call unless the storage is planned.
func (v *View) Awaits(ctx context.Context, node, storage, content string) bool {
	if !v.seesPlanned(StoragesPath, storage) {
		return false
	}
	storages, _ := v.Storages(ctx, node) // The caller's own read reports an error.
	return storages.Named(storage).Awaits(content)
}
