package objects

import (
	"context"
	"net/url"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/engine/settings"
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
		resp.Diagnostics.AddError("Invalid "+r.Kind.shortNoun()+": it needs exactly one type",
			"Configure exactly one of "+strings.Join(r.Kind.Types, ", ")+". An empty object, as in `"+r.Kind.Types[0]+" = {}`, is enough for a type without required attributes.")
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
		if s := &g.Settings[i]; s.Fixed && !meansSame(s, planned[s.Name], held[s.Name]) {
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

// documented is a copy of a group whose descriptions say what forces replacement.
func (k *Kind) documented(g *settings.Group) *settings.Group {
	consequence := " forces replacement: the " + k.shortNoun() + " is destroyed and recreated."
	if k.IsAlways() {
		consequence = " forces replacement of the resource."
	}
	copied := *g
	copied.Settings, copied.Groups = slices.Clone(g.Settings), nil
	for i := range copied.Settings {
		if s := &copied.Settings[i]; s.Fixed && s.Source != settings.Reported {
			s.Doc, s.Default = s.Description()+" Changing this"+consequence, settings.NoDefault
		}
	}
	for _, sub := range g.Groups {
		if sub = k.documented(sub); g == &k.Settings && slices.Contains(k.Types, sub.Name) {
			sub.Doc += " Changing to or from this type" + consequence
		}
		copied.Groups = append(copied.Groups, sub)
	}
	return &copied
}

// meansSame reports whether two values of a setting give the same object: to write out its default changes nothing.
func meansSame(s *settings.Setting, a, b attr.Value) bool {
	isDefault := func(value attr.Value) bool {
		return settings.IsNull(value) || settings.IsKnown(value) && s.Source == settings.Configured && (s.IsAbsent(value) || s.Form.Print(value) == "")
	}
	return settings.IsSame(a, b) || isDefault(a) && isDefault(b)
}

// isFixed reports whether a key is an optional setting that no update may send. Only its default
// can have been written out or left out, see [meansSame].
func isFixed(g *settings.Group, key string) bool {
	return slices.ContainsFunc(g.Settings, func(s settings.Setting) bool { return s.Key == key && s.Fixed && s.Absent != nil }) ||
		slices.ContainsFunc(g.Groups, func(sub *settings.Group) bool { return isFixed(sub, key) })
}

// addSecrets adds the write-only settings: all of a new object, which was not found, and later
// those whose version has changed, or whose names PVE does not have.
func addSecrets(params url.Values, g *settings.Group, config, held map[string]attr.Value, found proxmox.Object) {
	for i := range g.Settings {
		s := &g.Settings[i]
		value, version := config[s.Name], s.Name+"_version"
		if s.Source != settings.Secret || settings.IsNull(value) {
			continue
		}
		due := found == nil || !settings.IsSame(config[version], held[version])
		switch form := s.Form.(type) {
		case settings.Text:
			if due {
				params.Set(s.Key, form.Stored.Encode(textfile.Decode(settings.TextOf(value))))
			}
		case settings.Pairs:
			if lines := form.Print(value); lines == "" && found[s.Key] != "" {
				params.Add("delete", s.Key)
			} else if lines != "" && (due || !form.SameNames(value, found[s.Key])) {
				params.Set(s.Key, lines)
			}
		}
	}
	for _, sub := range g.Groups {
		if sub.Slots == nil {
			addSecrets(params, sub, settings.Fields(config[sub.Name]), settings.Fields(held[sub.Name]), found)
		}
	}
}
