package storage

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// storageContent is what the nodes list of a storage.
type storageContent struct {
	// byNode has the volumes and files.
	byNode map[string][]proxmox.Volume
	// unlistedOn has the nodes on which the storage is enabled, but whose volumes no list shows.
	unlistedOn []string
}

// ofGuests returns the guest volumes, sorted by VMID.
func (s storageContent) ofGuests() []proxmox.Volume {
	var found []proxmox.Volume
	for _, node := range slices.Sorted(maps.Keys(s.byNode)) {
		found = append(found, s.byNode[node]...)
	}
	found = slices.DeleteFunc(found, func(v proxmox.Volume) bool { return v.VMID == 0 || v.Content == "backup" })
	slices.SortFunc(found, func(a, b proxmox.Volume) int { return int(a.VMID - b.VMID) })
	return found
}

// nodeContent is what one node lists of a storage.
type nodeContent struct {
	node               string
	isActive, isShared bool
	volumes            []proxmox.Volume
	err                error
}

// isEnabledOn reports whether the storage of a state is meant to work on a node.
func isEnabledOn(state settings.Document, node string) bool {
	only := state.List("nodes")
	return !settings.IsFalse(state.Values["enabled"]) && (len(only) == 0 || slices.Contains(only, node))
}

func contentOn(ctx context.Context, c *objects.Change, node proxmox.Node) nodeContent {
	if !node.Online() {
		return nodeContent{node: node.Node}
	}
	client, storage := c.Client, c.State.Text("name")
	// Only an active directory can be listed, which saves the node from probing each of its storages. Other types may
	// list nothing while they are inactive, or wait for their server.
	if storageTypeOf(c.State) == "dir" && isEnabledOn(c.State, node.Node) {
		if volumes, err := client.Storage.Content(ctx, node.Node, storage, ""); err == nil || apierrors.IsReadTimeout(err) {
			config, _ := c.Current(ctx) // Without it, each node is asked.
			return nodeContent{node: node.Node, isActive: true, isShared: config["shared"] == "1", volumes: volumes, err: err}
		}
	}
	storages, err := client.View.Storages(ctx, node.Node)
	status := storages.Named(storage)
	found := nodeContent{node: node.Node, isActive: bool(status.Active), isShared: bool(status.Shared), err: err}
	if found.isActive {
		found.volumes, found.err = client.Storage.Content(ctx, node.Node, storage, "")
	}
	return found
}

// contentOnNodes asks one node after the other, until one has the storage active. If that shows a shared storage, it
// stops, because the other nodes would list the same or wait for the same server. Otherwise it asks the others at once.
func contentOnNodes(ctx context.Context, c *objects.Change, nodes []proxmox.Node) (all []nodeContent) {
	for i, node := range nodes {
		first := contentOn(ctx, c, node)
		switch all = append(all, first); {
		case first.isActive && first.isShared:
			return all
		case first.isActive:
			others, _ := proxmox.ReadAll(nodes[i+1:], func(other proxmox.Node) (nodeContent, error) { return contentOn(ctx, c, other), nil })
			return append(all, others...)
		}
	}
	return all
}

// contentOf lists the storage of the state on each online node that has it active. With an error, it still returns what
// the other nodes list.
func contentOf(ctx context.Context, c *objects.Change) (storageContent, error) {
	nodes, failed := c.Client.View.Nodes(ctx)
	found := storageContent{byNode: map[string][]proxmox.Volume{}}
	for _, each := range contentOnNodes(ctx, c, nodes) {
		if each.isActive {
			found.byNode[each.node] = each.volumes
		}
		failed = cmp.Or(failed, each.err)
		isListed := each.isActive && each.err == nil
		switch {
		case isListed && each.isShared:
			return storageContent{byNode: found.byNode}, nil
		case each.isActive && each.isShared:
			return storageContent{unlistedOn: []string{each.node}}, each.err
		case !isListed && isEnabledOn(c.State, each.node):
			found.unlistedOn = append(found.unlistedOn, each.node)
		}
	}
	return found, failed
}
