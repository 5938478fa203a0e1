// Package template implements the proxmox_template data source.
package template

import (
	"context"
	"errors"
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

type dataSource struct{ tfbase.DataSourceBase }

var _ datasource.DataSourceWithConfigure = (*dataSource)(nil)

// NewDataSource returns the proxmox_template data source.
func NewDataSource() datasource.DataSource {
	return &dataSource{tfbase.DataSourceBase{Name: "template"}}
}

// Read finds the template.
func (d *dataSource) Read(ctx context.Context, req datasource.ReadRequest, resp *datasource.ReadResponse) {
	w := request(ctx, req, &resp.Diagnostics)
	var allowMissing types.Bool
	resp.Diagnostics.Append(req.Config.GetAttribute(ctx, path.Root("allow_missing"), &allowMissing)...)
	client := d.Client(&resp.Diagnostics)
	if resp.Diagnostics.HasError() {
		return
	}
	ctx, cancel := d.WithReadTimeout(ctx)
	defer cancel()

	config, err := find(ctx, client, w)
	notFound, isNotFound := errors.AsType[*notFoundError](err)
	silent, isSilent := errors.AsType[*silentError](err)
	isMissing := isSilent || (isNotFound && !notFound.ambiguous)
	if isMissing && allowMissing.ValueBool() {
		resp.Diagnostics.AddWarning(fmt.Sprintf("Cannot find %s", w), err.Error()+" VMs that exist do not need it, but none can be created from it.")
		resp.State.Raw = req.Config.Raw
		resp.Diagnostics.Append(resp.State.SetAttribute(ctx, path.Root("vmid"), int64(w.vmid))...)
		return
	}
	if isSilent {
		resp.Diagnostics.AddError(fmt.Sprintf("Cannot find %s", w), silent.Error()+" Plan again when the node is back, or set allow_missing = true, "+
			"which leaves existing VMs as they are.\n\n"+silent.err.Error())
		return
	}
	if notFound != nil {
		resp.Diagnostics.AddError(fmt.Sprintf("Cannot find %s", w), notFound.Error())
		return
	}
	if err != nil {
		explain.AddError(&resp.Diagnostics, fmt.Sprintf("find %s", w), err)
		return
	}
	state := fromConfig(config, storages(ctx, client, config.Node, &resp.Diagnostics))
	state.AllowMissing = allowMissing.ValueBoolPointer()
	resp.Diagnostics.Append(req.Config.GetAttribute(ctx, path.Root("with_tags"), &state.WithTags)...)
	resp.Diagnostics.Append(req.Config.GetAttribute(ctx, path.Root("most_recent"), &state.MostRecent)...)
	if resp.Diagnostics.HasError() {
		return
	}
	resp.Diagnostics.Append(resp.State.Set(ctx, &state)...)
}

// request reads the search criteria from the configuration.
func request(ctx context.Context, req datasource.ReadRequest, diags *diag.Diagnostics) criteria {
	var (
		vmid       types.Int64
		name, node types.String
		mostRecent types.Bool
		tags       []string
	)
	diags.Append(req.Config.GetAttribute(ctx, path.Root("with_tags"), &tags)...)
	diags.Append(req.Config.GetAttribute(ctx, path.Root("most_recent"), &mostRecent)...)
	diags.Append(req.Config.GetAttribute(ctx, path.Root("vmid"), &vmid)...)
	diags.Append(req.Config.GetAttribute(ctx, path.Root("name"), &name)...)
	diags.Append(req.Config.GetAttribute(ctx, path.Root("node"), &node)...)
	return criteria{vmid: int(vmid.ValueInt64()), name: name.ValueString(), tags: tags, node: node.ValueString(), mostRecent: mostRecent.ValueBool()}
}

func storages(ctx context.Context, client *proxmox.Client, node string, diags *diag.Diagnostics) proxmox.NodeStorages {
	list, err := client.View.Storages(ctx, node)
	explain.AddError(diags, fmt.Sprintf("list the storages of node %q", node), err)
	return list
}
