package guestfile

import (
	"context"
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/datasource/schema"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"

	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

type dataSource struct{ tfbase.DataSourceBase }

var _ datasource.DataSourceWithConfigure = (*dataSource)(nil)

// NewDataSource returns the proxmox_guest_file data source.
func NewDataSource() datasource.DataSource {
	return &dataSource{tfbase.DataSourceBase{Name: "guest_file"}}
}

// Schema describes the data source.
func (d *dataSource) Schema(_ context.Context, _ datasource.SchemaRequest, resp *datasource.SchemaResponse) {
	resp.Schema = schema.Schema{
		MarkdownDescription: "Reads a file in a VM through the guest agent, without SSH.\n\n" +
			"Refer to the VM's resource in `vmid` or `depends_on`: a run that creates or changes the VM then reads the file during the apply. " +
			"The content is stored in the state; for secrets, use the ephemeral resource of the same name.\n\n" + docLimits,
		Attributes: map[string]schema.Attribute{
			"vmid":           schema.Int64Attribute{Required: true, Validators: []validator.Int64{validators.VMID()}, MarkdownDescription: docVMID},
			"path":           schema.StringAttribute{Required: true, Validators: pathValidators(), MarkdownDescription: docPath},
			"wait":           schema.BoolAttribute{Optional: true, MarkdownDescription: docWait},
			"optional":       schema.BoolAttribute{Optional: true, MarkdownDescription: docOptional},
			"timeout":        schema.StringAttribute{Optional: true, Validators: []validator.String{validators.Duration()}, MarkdownDescription: docTimeout},
			"content":        schema.StringAttribute{Computed: true, Sensitive: true, MarkdownDescription: docContent},
			"content_base64": schema.StringAttribute{Computed: true, Sensitive: true, MarkdownDescription: docBase64},
		},
	}
}

// Read reads the file.
func (d *dataSource) Read(ctx context.Context, req datasource.ReadRequest, resp *datasource.ReadResponse) {
	diags := &resp.Diagnostics
	m, client := tfbase.Begin[model](ctx, d.Data, req.Config, diags)
	if client == nil {
		return
	}
	// The CLI defers the read only for a direct reference to the VM, not for one through a local value.
	if d.Data.Run().IsChanging(m.vmid()) && d.Data.Run().Guest(m.vmid()).LosesSystem() {
		diags.AddWarning("A file is read from a VM that may be replaced or reinstalled",
			fmt.Sprintf("This run uses %s as VM %d has it now. To read it from the new system, add the VM to depends_on.", m.Path.ValueString(), m.vmid()))
	}
	m.read(ctx, client, 0, diags)
	if !diags.HasError() {
		diags.Append(resp.State.Set(ctx, &m)...)
	}
}
