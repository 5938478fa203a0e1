package guests

import (
	"context"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
)

// Spreads reports whether placement is configured. The apply then chooses the node of a guest that is new, or that has
// to leave its node.
func Spreads(config settings.Document) bool {
	return !settings.IsNull(config.Values[guestschema.PlacementName])
}

// MemoryOf returns the memory in a guest's settings in bytes, or 0 if it is not known.
func MemoryOf(values map[string]attr.Value) int64 {
	mib, _ := settings.Fields(values["memory"])["mib"].(types.Int64)
	return mib.ValueInt64() << 20
}

// saveOfflineNodes records the offline nodes in private state. A saved plan contains this record, so the plan that the
// CLI repeats during the apply chooses the same node, even if other nodes are offline by then. For an HA guest, the
// nodes in maintenance mode and the [nodesBlockedByAffinity] are also treated as offline.
func saveOfflineNodes(ctx context.Context, client *proxmox.Client, state settings.Document, to PrivateState, diags *diag.Diagnostics) {
	inventory, _ := client.View.Inventory(ctx) // The migration check reports any error.
	offline := inventory.OfflineNodes
	if listed, _ := inventory.Guest(state.VMID()); listed.HAState != "" {
		offline = slices.Concat(offline, client.View.NodesInMaintenance(ctx))
		if !slices.Contains(inventory.OfflineNodes, listed.Node) {
			offline = append(offline, nodesBlockedByAffinity(ctx, client, listed, state.AllowedNodes())...)
		}
	}
	PrivateOfflineNodes.SetOrDrop(ctx, to, offline, diags)
}

// nodesBlockedByAffinity returns the allowed nodes to which a guest cannot return after a failover, because a negative HA
// affinity rule keeps it apart from a guest there. If all allowed nodes are blocked, it returns none, so that the check
// of the migration reports the conflict.
func nodesBlockedByAffinity(ctx context.Context, client *proxmox.Client, guest proxmox.Resource, allowed []string) []string {
	if len(allowed) < 2 || slices.Contains(allowed, guest.Node) {
		return nil
	}
	affinity, _ := client.HA.Affinity(ctx, guestconfig.Kind(guest.Type), guest.Node, guest.VMID) // The migration check reports any error.
	taken := slices.DeleteFunc(slices.Clone(allowed), func(node string) bool { return len(affinity.Blockers[node]) == 0 })
	if len(taken) == len(allowed) {
		return nil
	}
	return taken
}

// NodeOfClone returns the node of a clone for which neither the configuration nor the provider's defaults set a node.
// That is the source's node or, if allowed_nodes excludes it, the first allowed node.
func NodeOfClone(config settings.Document, sourceNode string) string {
	if allowed := config.AllowedNodes(); len(allowed) > 0 && !slices.Contains(allowed, sourceNode) {
		return slices.Min(allowed)
	}
	return sourceNode
}

// PoolName is the attribute for a guest's pool. The value "" means that the guest is in no pool.
const PoolName = "pool"

// PoolOf returns the pool that a new guest is created in, or "" if there is none or it is unknown.
func PoolOf(d settings.Document, defaults tfbase.Defaults) string {
	if settings.IsNull(d.Values[PoolName]) {
		return defaults.Pool
	}
	return d.Pool()
}

// DescribePool names a pool, or the lack of one, for messages.
func DescribePool(pool string) string {
	if pool == "" {
		return "no pool"
	}
	return "the pool " + pool
}
