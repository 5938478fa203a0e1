// Package node implements the proxmox_node and proxmox_nodes data sources.
package node

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

type dataSource struct{ tfbase.DataSourceBase }

var _ datasource.DataSourceWithConfigure = (*dataSource)(nil)

// NewDataSource returns the proxmox_node data source.
func NewDataSource() datasource.DataSource {
	return &dataSource{tfbase.DataSourceBase{Name: "node"}}
}

// Read reads the node. A node that does not exist is an error; one that is
// offline is not.
func (d *dataSource) Read(ctx context.Context, req datasource.ReadRequest, resp *datasource.ReadResponse) {
	var name string
	resp.Diagnostics.Append(req.Config.GetAttribute(ctx, path.Root("name"), &name)...)
	client := d.Client(&resp.Diagnostics)
	if resp.Diagnostics.HasError() {
		return
	}
	ctx, cancel := d.WithReadTimeout(ctx)
	defer cancel()

	nodes, err := client.View.Nodes(ctx)
	if err != nil {
		explain.AddError(&resp.Diagnostics, "list the nodes", err)
		return
	}
	index := slices.IndexFunc(nodes, func(n proxmox.Node) bool { return n.Node == name })
	if index < 0 {
		resp.Diagnostics.AddAttributeError(path.Root("name"), "No such node",
			fmt.Sprintf("The cluster has no node %q. It has: %s.", name, strings.Join(names(nodes), ", ")))
		return
	}
	state := newReader(ctx, client, &resp.Diagnostics).read(ctx, nodes[index], &resp.Diagnostics)
	if resp.Diagnostics.HasError() {
		return
	}
	resp.Diagnostics.Append(resp.State.Set(ctx, &state)...)
}

func names(nodes []proxmox.Node) []string {
	var all []string
	for _, n := range nodes {
		all = append(all, n.Node)
	}
	slices.Sort(all)
	return all
}
