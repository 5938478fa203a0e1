package objects

import (
	"context"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/clustercheck"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// OfNodes lists the objects of the node in names["node"] or, if names is nil, of all online nodes.
func OfNodes(ctx context.Context, client *proxmox.Client, names map[string]string, read func(node string) ([]proxmox.Object, error)) ([]proxmox.Object, error) {
	nodes := []string{names["node"]}
	if names == nil {
		all, err := client.View.Nodes(ctx)
		if err != nil {
			return nil, err
		}
		nodes = nil
		for _, node := range all {
			if node.Online() {
				nodes = append(nodes, node.Node)
			}
		}
	}
	found, err := proxmox.ReadAll(nodes, func(node string) ([]proxmox.Object, error) {
		all, err := read(node)
		for _, each := range all {
			each["node"] = node
		}
		return all, err
	})
	if err != nil {
		return nil, err
	}
	return slices.Concat(found...), nil
}

// isGoneWithNode reports whether an object could not be read because it belongs to a removed node.
func (k *Kind) isGoneWithNode(ctx context.Context, client *proxmox.Client, state settings.Document, err error) bool {
	return apierrors.IsUnavailable(err) && slices.Contains(k.IDNames(), "node") && client.View.IsRemoved(ctx, state.Text("node"))
}

// checkMember rejects a planned object whose node is not in the cluster, and reports whether the check passed. It
// only checks objects that always exist. For other types, the lookup of the object reveals a missing node.
func (k *Kind) checkMember(ctx context.Context, c *Change) bool {
	if !c.Plan.Exists() || !k.AlwaysExists() || !slices.Contains(k.IDNames(), "node") {
		return true
	}
	node := c.Plan.Text("node")
	return !c.Client.View.IsRemoved(ctx, node) || clustercheck.CheckNode(ctx, c.Client, node, path.Root("node"), c.Diags)
}
