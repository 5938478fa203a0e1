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
// a node in maintenance mode counts as offline.
func saveOfflineNodes(ctx context.Context, client *proxmox.Client, vmid int, to PrivateState, diags *diag.Diagnostics) {
	inventory, _ := client.View.Inventory(ctx) // The migration check reports any error.
	offline := inventory.OfflineNodes
	if listed, _ := inventory.Guest(vmid); listed.HAState != "" {
		offline = slices.Concat(offline, client.View.NodesInMaintenance(ctx))
	}
	PrivateOfflineNodes.SetOrDrop(ctx, to, offline, diags)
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
