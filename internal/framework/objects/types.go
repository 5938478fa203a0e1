package objects

import (
	"context"
	"net/url"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/framework/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/textfile"
)

var _ resource.ResourceWithValidateConfig = (*Resource)(nil)

// typeOf is the type of an object, as PVE calls it: the one group of its kind's types that
// it has. It is "" where the kind has none, or that is not known yet.
func (k *Kind) typeOf(d settings.Document) string {
	for _, name := range k.Types {
		if !settings.IsNull(d.Values[name]) {
			return strings.ReplaceAll(name, "_", "-")
		}
	}
	return ""
}

// ValidateConfig wants just one type, and what the kind itself checks.
func (r *Resource) ValidateConfig(ctx context.Context, req resource.ValidateConfigRequest, resp *resource.ValidateConfigResponse) {
	if r.Kind.Types == nil && r.Kind.Validate == nil {
		return
	}
	config := settings.Load(ctx, req.Config, &resp.Diagnostics)
	if r.Kind.Validate != nil {
		r.Kind.Validate(config, &resp.Diagnostics)
	}
	var given []string
	for _, name := range r.Kind.Types {
		if value := config.Values[name]; value != nil && value.IsUnknown() {
			return
		} else if !settings.IsNull(value) {
			given = append(given, name)
		}
	}
	if r.Kind.Types != nil && len(given) != 1 {
		resp.Diagnostics.AddError("A "+r.Kind.Noun+" is of one type",
			"Configure just one of "+strings.Join(r.Kind.Types, ", ")+". An empty object, as in `"+r.Kind.Types[0]+" = {}`, will do where it has nothing to say.")
	}
}

// onlyType takes out of what was read the groups of other types, which may have settings of
// the same keys, and puts in that of its own even where it says nothing.
func (k *Kind) onlyType(d settings.Document, found proxmox.Object) {
	for _, group := range k.Settings.Groups {
		if !slices.Contains(k.Types, group.Name) {
			continue
		}
		if strings.ReplaceAll(group.Name, "_", "-") != found["type"] {
			d.SetNullAt(group.Name)
		} else if settings.IsNull(d.Values[group.Name]) {
			reader := settings.Reader{Values: found, Purpose: settings.Owning}
			d.Values[group.Name] = reader.Object(group, "", nil)
		}
	}
}

// replaced are the attributes whose change makes another object: its type, and what PVE
// fixes when it makes one.
func replaced(g *settings.Group, at path.Path, types []string, planned, held map[string]attr.Value) path.Paths {
	var paths path.Paths
	for i := range g.Settings {
		if s := &g.Settings[i]; s.Fixed && !settings.IsSame(planned[s.Name], held[s.Name]) {
			paths = append(paths, at.AtName(s.Name))
		}
	}
	for _, sub := range g.Groups {
		switch after, before := planned[sub.Name], held[sub.Name]; {
		case settings.IsNull(after) != settings.IsNull(before):
			if slices.Contains(types, sub.Name) {
				paths = append(paths, at.AtName(sub.Name))
			}
		case sub.Slots == nil:
			paths = append(paths, replaced(sub, at.AtName(sub.Name), nil, settings.Fields(after), settings.Fields(before))...)
		}
	}
	return paths
}

// addSecrets adds the write-only settings: all of a new object, and later those whose
// version has changed.
func addSecrets(params url.Values, g *settings.Group, config, held map[string]attr.Value, isNew bool) {
	for i := range g.Settings {
		s := &g.Settings[i]
		version := s.Name + "_version"
		if s.Source == settings.Secret && !settings.IsNull(config[s.Name]) && (isNew || !settings.IsSame(config[version], held[version])) {
			params.Set(s.Key, textfile.Decode(settings.TextOf(config[s.Name])))
		}
	}
	for _, sub := range g.Groups {
		if sub.Slots == nil {
			addSecrets(params, sub, settings.Fields(config[sub.Name]), settings.Fields(held[sub.Name]), isNew)
		}
	}
}
