// Package storage implements the proxmox_storage data source.
package storage

import (
	"context"
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

type dataSource struct{ tfbase.DataSourceBase }

var _ datasource.DataSourceWithConfigure = (*dataSource)(nil)

// NewDataSource returns the proxmox_storage data source.
func NewDataSource() datasource.DataSource {
	return &dataSource{tfbase.DataSourceBase{Name: "storage"}}
}

// Read reads the storage and its volumes.
func (d *dataSource) Read(ctx context.Context, req datasource.ReadRequest, resp *datasource.ReadResponse) {
	state, ok := d.request(ctx, req, &resp.Diagnostics)
	if !ok {
		return
	}
	ctx, cancel := d.WithReadTimeout(ctx)
	defer cancel()

	through := state.Node
	if through == "" {
		if state.Node = d.Data.RequireNode("", path.Root("node"), &resp.Diagnostics); state.Node == "" {
			return
		}
		through = d.Data.NodeFor(ctx, state.Node, state.Name)
	}
	if err := read(ctx, d.Client(&resp.Diagnostics), through, &state); err != nil {
		explain.AddError(&resp.Diagnostics, fmt.Sprintf("read storage %q on node %q", state.Name, state.Node), err)
		return
	}
	resp.Diagnostics.Append(resp.State.Set(ctx, &state)...)
}

// request reads the arguments from the configuration.
func (d *dataSource) request(ctx context.Context, req datasource.ReadRequest, diags *diag.Diagnostics) (model, bool) {
	var (
		state model
		node  *string
	)
	diags.Append(req.Config.GetAttribute(ctx, path.Root("name"), &state.Name)...)
	diags.Append(req.Config.GetAttribute(ctx, path.Root("content"), &state.Content)...)
	diags.Append(req.Config.GetAttribute(ctx, path.Root("node"), &node)...)
	if d.Client(diags) == nil || diags.HasError() {
		return state, false
	}
	if node != nil {
		state.Node = *node
	}
	return state, true
}

// read fills in the state. PVE cannot list a disabled or inactive storage, so its volumes stay
// null.
func read(ctx context.Context, client *proxmox.Client, node string, state *model) error {
	status, err := client.Storage.Status(ctx, node, state.Name)
	if err != nil {
		return fmt.Errorf("status: %w", err)
	}
	state.setStatus(status)
	if !status.Active || !status.Enabled {
		return nil
	}
	var content string
	if state.Content != nil {
		content = *state.Content
	}
	volumes, err := client.Storage.Content(ctx, node, state.Name, content)
	if err != nil {
		return fmt.Errorf("content: %w", err)
	}
	state.setVolumes(volumes)
	return nil
}
