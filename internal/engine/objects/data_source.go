package objects

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/datasource/schema"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

var _ datasource.DataSourceWithConfigure = (*DataSource)(nil)

// DataSource lists all objects of one type, including those that Terraform does not manage.
type DataSource struct {
	tfbase.DataSourceBase
	kind *Kind
	// table returns the settings that PVE stores. The table is built on first use.
	table func() *settings.Group
}

// NewDataSource returns the data source that lists all objects of a type.
func NewDataSource(k *Kind) *DataSource {
	return &DataSource{tfbase.DataSourceBase{Name: k.Plural}, k, sync.OnceValue(k.Settings.Effective)}
}

// Schema describes the data source.
func (d *DataSource) Schema(_ context.Context, _ datasource.SchemaRequest, resp *datasource.SchemaResponse) {
	doc := "Lists all " + d.kind.plural() + " that the token can see, including those not managed by Terraform."
	if until := d.kind.Versions.Until; until > 0 {
		doc += fmt.Sprintf(" The list is empty after Proxmox VE %d.", until)
	}
	resp.Schema = schema.Schema{
		MarkdownDescription: doc,
		Attributes: map[string]schema.Attribute{d.kind.Plural: schema.MapNestedAttribute{
			Computed: true, MarkdownDescription: "The " + d.kind.plural() + ", keyed by import id.",
			NestedObject: schema.NestedAttributeObject{Attributes: d.attributes()},
		}},
	}
}

func (d *DataSource) attributes() map[string]schema.Attribute {
	attributes := map[string]schema.Attribute{}
	for name, attribute := range d.table().ComputedAttributes() {
		attributes[name] = attribute
	}
	return attributes
}

// object converts an object from PVE's response to a Terraform value. As in the resource, empty strings are null, and
// so are the attributes for other [Kind.Types] than the object's own.
func (d *DataSource) object(found proxmox.Object) (attr.Value, error) {
	reader := settings.Reader{Values: found, Purpose: settings.Importing}
	fields := settings.Fields(reader.Object(d.table(), "", nil))
	for name, value := range fields {
		if value.Equal(types.StringValue("")) {
			fields[name] = types.StringNull()
		}
	}
	for _, group := range d.table().Groups {
		if slices.Contains(d.kind.Types, group.Name) && group.Name != found["type"] {
			fields[group.Name] = types.ObjectNull(group.ObjectType().AttrTypes)
		}
	}
	return d.table().Object(fields), reader.Err()
}

// list returns all objects. If PVE's list lacks some settings, it reads each object separately. If the token may list
// an object but not read it, the entry from the list is returned.
func (d *DataSource) list(ctx context.Context, client *proxmox.Client) ([]proxmox.Object, error) {
	if d.kind.Versions.Until > 0 {
		if version, err := client.Cluster.Version(ctx); err != nil || d.kind.isRetired(ctx, client, version) {
			return nil, err
		}
	}
	entries, err := d.kind.all(ctx, client)
	if err != nil || d.kind.Lookup != ItemAlways {
		return entries, err
	}
	var all []proxmox.Object
	for _, entry := range entries {
		reader := settings.Reader{Values: entry, Purpose: settings.Owning}
		found, there, err := d.kind.find(ctx, client, settings.Document{Values: settings.Fields(reader.Object(&d.kind.Settings, "", nil))}, true)
		switch {
		case apierrors.IsPermission(err):
			all = append(all, entry)
		case err != nil:
			return nil, err
		case there:
			all = append(all, found)
		}
	}
	return all, nil
}

// Read lists the objects.
func (d *DataSource) Read(ctx context.Context, _ datasource.ReadRequest, resp *datasource.ReadResponse) {
	client := d.Client(&resp.Diagnostics)
	if resp.Diagnostics.HasError() {
		return
	}
	ctx, cancel := d.WithReadTimeout(ctx)
	defer cancel()

	all, err := d.list(ctx, client)
	explain.AddError(&resp.Diagnostics, "list the "+d.kind.plural(), err)
	listed := make(map[string]attr.Value, len(all))
	for _, each := range all {
		object, err := d.object(each)
		explain.AddError(&resp.Diagnostics, "parse the list of "+d.kind.plural(), err)
		listed[d.kind.id(settings.Document{Values: settings.Fields(object)})] = object
	}
	if !resp.Diagnostics.HasError() {
		state := settings.Document{Values: map[string]attr.Value{d.kind.Plural: types.MapValueMust(d.table().ObjectType(), listed)}}
		state.Save(ctx, &resp.State.Raw, &resp.Diagnostics)
	}
}
