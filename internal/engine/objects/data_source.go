package objects

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/datasource/schema"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

var _ datasource.DataSourceWithConfigure = (*DataSource)(nil)

// DataSource lists all objects of a kind, including unmanaged ones.
type DataSource struct {
	tfbase.DataSourceBase
	kind *Kind
	// table has the settings that PVE stores.
	table *settings.Group
}

// NewDataSource returns the data source of a kind.
func NewDataSource(k *Kind) *DataSource {
	return &DataSource{tfbase.DataSourceBase{Name: k.Plural}, k, k.Settings.Effective()}
}

// Schema describes the data source.
func (d *DataSource) Schema(_ context.Context, _ datasource.SchemaRequest, resp *datasource.SchemaResponse) {
	attributes := map[string]schema.Attribute{}
	for name, attribute := range d.table.ComputedAttributes() {
		attributes[name] = attribute
	}
	resp.Schema = schema.Schema{
		MarkdownDescription: "Lists all " + d.kind.Plural + " that the token can see, including those not managed by Terraform.",
		Attributes: map[string]schema.Attribute{d.kind.Plural: schema.MapNestedAttribute{
			Computed: true, MarkdownDescription: "The " + d.kind.Plural + ", keyed by import id.",
			NestedObject: schema.NestedAttributeObject{Attributes: attributes},
		}},
	}
}

// withoutEmptyTexts sets empty strings to null, as they are in the resource.
func (d *DataSource) withoutEmptyTexts(object attr.Value) attr.Value {
	fields := settings.Fields(object)
	for name, value := range fields {
		if value.Equal(types.StringValue("")) {
			fields[name] = types.StringNull()
		}
	}
	return d.table.Object(fields)
}

// Read lists the objects.
func (d *DataSource) Read(ctx context.Context, _ datasource.ReadRequest, resp *datasource.ReadResponse) {
	client := d.Client(&resp.Diagnostics)
	if resp.Diagnostics.HasError() {
		return
	}
	ctx, cancel := d.WithReadTimeout(ctx)
	defer cancel()

	all, err := d.kind.all(ctx, client)
	explain.AddError(&resp.Diagnostics, "list the "+d.kind.Plural, err)
	listed := make(map[string]attr.Value, len(all))
	for _, each := range all {
		reader := settings.Reader{Values: each, Purpose: settings.Importing}
		object := d.withoutEmptyTexts(reader.Object(d.table, "", nil))
		explain.AddError(&resp.Diagnostics, "parse the list of "+d.kind.Plural, reader.Err())
		listed[d.kind.id(settings.Document{Values: settings.Fields(object)})] = object
	}
	if !resp.Diagnostics.HasError() {
		resp.Diagnostics.Append(resp.State.SetAttribute(ctx, path.Root(d.kind.Plural), types.MapValueMust(d.table.ObjectType(), listed))...)
	}
}
