package packed

import (
	"context"
	"sync"

	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/datasource/schema"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"
	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/hashicorp/terraform-plugin-go/tftypes"
)

// OfDataSource returns the constructor of a data source's packed variant. Only its read is packed, so its arguments
// should be small.
func OfDataSource(constructor func() datasource.DataSource) func() datasource.DataSource {
	described := sync.OnceValue(func() schema.Schema {
		var resp datasource.SchemaResponse
		constructor().Schema(context.Background(), datasource.SchemaRequest{}, &resp)
		return resp.Schema
	})
	return func() datasource.DataSource {
		return &dataVariant{constructor().(datasource.DataSourceWithConfigure), described}
	}
}

type dataVariant struct {
	datasource.DataSourceWithConfigure
	realSchema func() schema.Schema
}

// Metadata sets the variant's type name.
func (v *dataVariant) Metadata(ctx context.Context, req datasource.MetadataRequest, resp *datasource.MetadataResponse) {
	v.DataSourceWithConfigure.Metadata(ctx, req, resp)
	resp.TypeName += suffix
}

// Schema returns the packed schema.
func (v *dataVariant) Schema(_ context.Context, _ datasource.SchemaRequest, resp *datasource.SchemaResponse) {
	resp.Schema = schema.Schema{Attributes: map[string]schema.Attribute{attribute: schema.StringAttribute{Optional: true}}}
}

// Read unpacks the request, calls the data source, and packs the response.
func (v *dataVariant) Read(ctx context.Context, req datasource.ReadRequest, resp *datasource.ReadResponse) {
	packed, config := resp.State, tfsdk.Config{Schema: v.realSchema()}
	typ := config.Schema.Type().TerraformType(ctx)
	config.Raw = tftypes.NewValue(typ, nil)
	content, err := contentOf(req.Config.Raw)
	if err == nil && !req.Config.Raw.IsNull() {
		config.Raw, err = content.Unmarshal(typ)
	}
	if err != nil {
		resp.Diagnostics.AddError("Cannot decode the data source's arguments", "This is a bug in the provider: "+err.Error())
		return
	}
	req.Config, resp.State = config, tfsdk.State(config)
	v.DataSourceWithConfigure.Read(ctx, req, resp)
	resp.State = pack(resp.State, packed, &resp.Diagnostics)
}

// ReadDataSource routes the request to the variant, if there is one.
func (s *server) ReadDataSource(ctx context.Context, req *tfprotov6.ReadDataSourceRequest) (*tfprotov6.ReadDataSourceResponse, error) {
	if !s.dataVariants()[req.TypeName] {
		return s.Server.ReadDataSource(ctx, req)
	}
	sent := *req
	sent.TypeName += suffix
	if err := packAll(&sent.Config); err != nil {
		return nil, err
	}
	resp, err := s.Server.ReadDataSource(ctx, &sent)
	if err == nil {
		err = unpack(&resp.State)
	}
	return resp, err
}
