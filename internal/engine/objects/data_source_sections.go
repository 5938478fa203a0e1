package objects

import (
	"context"
	"fmt"
	"sync"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/datasource/schema"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

var _ datasource.DataSourceWithConfigure = (*SectionsDataSource)(nil)

// SectionsDataSource reads all settings of one object that always exists.
type SectionsDataSource struct{ DataSource }

// NewSectionsDataSource returns the data source for a type of object that has a [Kind.DataSourceDoc].
func NewSectionsDataSource(k *Kind) *SectionsDataSource {
	return &SectionsDataSource{DataSource{tfbase.DataSourceBase{Name: k.Name}, k, sync.OnceValue(k.Settings.Effective)}}
}

// Schema describes the data source.
func (d *SectionsDataSource) Schema(_ context.Context, _ datasource.SchemaRequest, resp *datasource.SchemaResponse) {
	attributes := d.attributes()
	for _, name := range d.kind.IDNames() {
		s := settingsWhere(&d.kind.Settings, func(s *settings.Setting) bool { return s.Name == name })[0]
		form, _ := s.Form.(settings.Text)
		attributes[name] = schema.StringAttribute{Required: true, MarkdownDescription: s.Doc, Validators: form.Validators}
	}
	resp.Schema = schema.Schema{MarkdownDescription: d.kind.DataSourceDoc, Attributes: attributes}
}

// Read reads the object.
func (d *SectionsDataSource) Read(ctx context.Context, req datasource.ReadRequest, resp *datasource.ReadResponse) {
	named := settings.Document{Values: map[string]attr.Value{}}
	for _, name := range d.kind.IDNames() {
		var text types.String
		resp.Diagnostics.Append(req.Config.GetAttribute(ctx, path.Root(name), &text)...)
		named.Values[name] = text
	}
	client := d.Client(&resp.Diagnostics)
	if resp.Diagnostics.HasError() {
		return
	}
	ctx, cancel := d.WithReadTimeout(ctx)
	defer cancel()

	action, keys := "read "+d.kind.describe(named), d.kind.keysWhere(func(*settings.Setting) bool { return true })
	found, there, err := d.kind.readSections(ctx, client, d.kind.names(named), keys, true)
	if err == nil && !there {
		err = fmt.Errorf("the response has no %s", d.kind.shortNoun())
	}
	if err != nil {
		explain.AddError(&resp.Diagnostics, action, err)
		return
	}
	object, err := d.object(found)
	if explain.AddError(&resp.Diagnostics, action, err); err == nil {
		settings.Document{Values: settings.Fields(object)}.Save(ctx, &resp.State.Raw, &resp.Diagnostics)
	}
}
