package storage

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/settings"
)

// poolAttributes name what a storage is built on, by type. PVE adds these storages without checking
// that it exists, except for a thin pool on the node that serves the request.
var poolAttributes = map[string]struct{ name, noun string }{
	"lvm": {"volume_group", "volume group"}, "lvmthin": {"thin_pool", "thin pool"}, "zfspool": {"pool", "ZFS dataset"}, "rbd": {"pool", "Ceph pool"},
}

// warnIfInactive warns of the nodes that cannot use a storage that was just created or changed.
func warnIfInactive(ctx context.Context, c *objects.Change) {
	name, kind := c.State.Text("name"), storageTypeOf(c.State)
	pool, known := poolAttributes[kind]
	if !known || c.IsRefresh() || settings.IsFalse(c.State.Values["enabled"]) {
		return
	}
	nodes, _ := c.Client.View.Nodes(ctx) // The storage was saved; a node that cannot be read is not reported.
	var inactive []string
	for _, node := range nodes {
		only := c.State.List("nodes")
		isExcluded := len(only) > 0 && !slices.Contains(only, node.Node)
		if !node.Online() || isExcluded {
			continue
		}
		storages, _ := c.Client.View.FreshStorages(ctx, node.Node)
		if status := storages.Named(name); status.Enabled && !status.Active {
			inactive = append(inactive, node.Node)
		}
	}
	slices.Sort(inactive)
	if len(inactive) > 0 {
		c.Diags.AddWarning("A storage is not active", fmt.Sprintf("Storage %s was saved, but is not active on these nodes: %s. Proxmox VE does not create the %s%s. "+
			"Check that it exists and can be reached there (`pvesm status` prints the cause), or limit the storage with nodes.",
			name, objects.JoinNames(inactive), pool.noun, strings.TrimSuffix(" "+settings.TextOf(settings.Fields(c.State.Values[kind])[pool.name]), " ")))
	}
}
