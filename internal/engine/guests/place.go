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

// Spreads reports whether the apply chooses the node of a guest that is new, or has to leave its node.
func Spreads(config settings.Document) bool {
	return !settings.IsNull(config.Values[guestschema.PlacementName])
}

// MemoryOf returns the memory in a guest's settings in bytes, or 0 if it is not known.
func MemoryOf(values map[string]attr.Value) int64 {
	mib, _ := settings.Fields(values["memory"])["mib"].(types.Int64)
	return mib.ValueInt64() << 20
}

// saveOfflineNodes records the offline nodes for the plan. A saved plan contains that record, so the
// plan that its apply repeats chooses the same node, whichever are offline by then. For an HA guest,
// a node in maintenance mode counts as offline, and so do the [nodesOfPartners].
func saveOfflineNodes(ctx context.Context, client *proxmox.Client, state settings.Document, to PrivateState, diags *diag.Diagnostics) {
	inventory, _ := client.View.Inventory(ctx) // The migration check reports any error.
	offline := inventory.OfflineNodes
	if listed, _ := inventory.Guest(state.VMID()); listed.HAState != "" {
		offline = slices.Concat(offline, client.View.NodesInMaintenance(ctx))
		if !slices.Contains(inventory.OfflineNodes, listed.Node) {
			offline = append(offline, nodesOfPartners(ctx, client, listed, state.AllowedNodes())...)
		}
	}
	PrivateOfflineNodes.SetOrDrop(ctx, to, offline, diags)
}

// nodesOfPartners returns the allowed nodes to which a negative HA rule does not let a guest return after a failover.
// If that is all of them, it returns none, so that the check of the migration reports the conflict.
func nodesOfPartners(ctx context.Context, client *proxmox.Client, guest proxmox.Resource, allowed []string) []string {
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

// NodeOfClone returns the node of a clone that has none from its configuration or the provider's
// defaults: its source's node or, if that is not allowed, another allowed node.
func NodeOfClone(config settings.Document, sourceNode string) string {
	if allowed := config.AllowedNodes(); len(allowed) > 0 && !slices.Contains(allowed, sourceNode) {
		return slices.Min(allowed)
	}
	return sourceNode
}

// PoolName is the attribute for a guest's pool. The value "" stands for no pool.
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
