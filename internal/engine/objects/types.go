package objects

import (
	"context"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/textfile"
)

var _ resource.ResourceWithValidateConfig = (*Resource)(nil)

// typeOf returns PVE's name for the type of an object, such as "nfs", from the attribute of [Kind.Types] that is set.
// It returns "" if no such attribute is set.
func (k *Kind) typeOf(d settings.Document) string {
	for _, name := range k.Types {
		if !settings.IsNull(d.Values[name]) {
			return strings.ReplaceAll(name, "_", "-")
		}
	}
	return ""
}

// settingsOf returns the settings that apply to the object's type. For an NFS storage, for example, it omits the groups
// of all [Kind.Types] but "nfs", because they may treat the same PVE key differently.
func (k *Kind) settingsOf(d settings.Document) *settings.Group {
	own := k.Settings
	own.Groups = slices.DeleteFunc(slices.Clone(own.Groups), func(g *settings.Group) bool {
		return slices.Contains(k.Types, g.Name) && settings.IsNull(d.Values[g.Name])
	})
	return &own
}

// ValidateConfig requires exactly one attribute of [Kind.Types], and runs [Kind.Validate].
func (r *Resource) ValidateConfig(ctx context.Context, req resource.ValidateConfigRequest, resp *resource.ValidateConfigResponse) {
	if r.Kind.Types == nil && r.Kind.Validate == nil {
		return
	}
	r.Kind.ValidateObject(settings.Load(ctx, req.Config, &resp.Diagnostics), &resp.Diagnostics)
}

// ValidateObject validates the configuration of one object.
func (k *Kind) ValidateObject(config settings.Document, diags *diag.Diagnostics) {
	if k.Validate != nil {
		k.Validate(config, diags)
	}
	var given []string
	for _, name := range k.Types {
		if value := config.Values[name]; value != nil && value.IsUnknown() {
			return
		} else if !settings.IsNull(value) {
			given = append(given, name)
		}
	}
	if k.Types != nil && len(given) != 1 {
		diags.AddError("Invalid "+k.shortNoun()+": it needs exactly one type",
			"Configure exactly one of "+strings.Join(k.Types, ", ")+". An empty object, as in `"+k.Types[0]+" = {}`, is enough for a type without required attributes.")
	}
}

// onlyType leaves exactly one attribute of [Kind.Types] set after a read, such as "nfs" for an NFS storage. It sets the
// others to null, because they may have read values from PVE keys that the types share. The attribute of the object's
// own type is set even if it contains no values.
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

// ForcesReplacement reports whether the plan so far replaces the object. It is meant for [Kind.Adjust].
func (c *Change) ForcesReplacement() bool {
	return len(forcingReplacement(&c.kind.Settings, path.Empty(), c.kind.Types, c.Plan.Values, c.State.Values)) > 0
}

// forcingReplacement returns the changed attributes that force replacement: the type, and settings that PVE
// cannot update.
func forcingReplacement(g *settings.Group, at path.Path, types []string, planned, prior map[string]attr.Value) path.Paths {
	var paths path.Paths
	for i := range g.Settings {
		if s := &g.Settings[i]; s.Fixed && !meansSame(s, planned[s.Name], prior[s.Name]) {
			paths = append(paths, at.AtName(s.Name))
		}
	}
	for _, sub := range g.Groups {
		switch after, before := planned[sub.Name], prior[sub.Name]; {
		case settings.IsNull(after) != settings.IsNull(before):
			if slices.Contains(types, sub.Name) {
				paths = append(paths, at.AtName(sub.Name))
			}
		case sub.Slots == nil:
			paths = append(paths, forcingReplacement(sub, at.AtName(sub.Name), nil, settings.Fields(after), settings.Fields(before))...)
		}
	}
	return paths
}

// documented returns a copy of a group whose descriptions say which attributes force replacement.
func (k *Kind) documented(g *settings.Group) *settings.Group {
	consequence := " forces replacement: the " + k.shortNoun() + " is destroyed and recreated."
	if k.AlwaysExists() {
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

// meansSame reports whether two values of a setting are equivalent: an explicit default equals
// null.
func meansSame(s *settings.Setting, a, b attr.Value) bool {
	isDefault := func(value attr.Value) bool {
		if settings.IsNull(value) {
			return true
		}
		canSpellOutDefault := settings.IsKnown(value) && s.Source == settings.Configured
		return canSpellOutDefault && (s.IsAbsent(value) || s.Form.Print(value) == "")
	}
	return settings.IsSame(a, b) || (isDefault(a) && isDefault(b))
}

// isFixed reports whether a PVE key belongs to a setting that has a default and cannot change after creation. An update
// must not send such a key. It can only differ from the state by switching between null and the default, because any
// other change forces replacement. See [meansSame].
func isFixed(g *settings.Group, key string) bool {
	return len(settingsWhere(g, func(s *settings.Setting) bool { return s.Key == key && s.Fixed && s.Absent != nil })) > 0
}

// addSecrets adds write-only settings to the request's parameters: all of them for a new object (the argument found is
// nil), and otherwise those whose version attribute has changed. A map of named secrets is also sent if its names
// differ from those in PVE and the plan changes another attribute of the same group, which may refer to a new secret.
func addSecrets(params url.Values, g *settings.Group, managed, planned, prior map[string]attr.Value, found proxmox.Object) {
	for i := range g.Settings {
		s := &g.Settings[i]
		value, version := managed[s.Name], s.Name+"_version"
		if s.Source != settings.Secret || settings.IsNull(value) {
			continue
		}
		due := found == nil || !settings.IsSame(planned[version], prior[version])
		switch form := s.Form.(type) {
		case settings.Text:
			if due {
				params.Set(s.Key, form.Stored.Encode(textfile.Decode(settings.TextOf(value))))
			}
		case settings.Pairs:
			if !due && maps.EqualFunc(planned, prior, settings.IsSame) {
				continue
			}
			if lines := form.Print(value); lines == "" && found[s.Key] != "" {
				params.Add("delete", s.Key)
			} else if lines != "" && (due || !form.SameNames(value, found[s.Key])) {
				params.Set(s.Key, lines)
			}
		}
	}
	for _, sub := range g.Groups {
		if sub.Slots == nil {
			addSecrets(params, sub, settings.Fields(managed[sub.Name]), settings.Fields(planned[sub.Name]), settings.Fields(prior[sub.Name]), found)
		}
	}
}
