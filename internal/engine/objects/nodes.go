package objects

import (
	"context"

	"terraform-provider-proxmox/internal/proxmox"
)

// OfNodes lists the objects of the node in names or, if names is nil, of all online nodes.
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
	var found []proxmox.Object
	for _, node := range nodes {
		all, err := read(node)
		if err != nil {
			return nil, err
		}
		for _, each := range all {
			each["node"] = node
			found = append(found, each)
		}
	}
	return found, nil
}
