// Package rows provides the settings and text formats that several types of objects share. Each type of object declares
// its attributes in a table of settings, and a row is one [settings.Setting] of that table. A "form" is a
// [settings.Form]: a setting's Terraform type, together with the syntax of its values in PVE.
package rows

import (
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

// WithForm returns a copy of the setting s that has the given form.
func WithForm(s settings.Setting, form settings.Form) settings.Setting {
	s.Form = form
	return s
}

// IsEmptySet reports whether a set is known to be empty: it is null, or contains only blank
// strings.
func IsEmptySet(value attr.Value) bool {
	set, _ := value.(types.Set)
	return !set.IsUnknown() && !slices.ContainsFunc(set.Elements(), func(item attr.Value) bool {
		text, isText := item.(types.String)
		return !isText || text.IsUnknown() || strings.TrimSpace(text.ValueString()) != ""
	})
}

// Comment returns an object's comment setting, with the given storage encoding.
func Comment(how settings.Stored) settings.Setting {
	return settings.Setting{Name: "comment", Key: "comment", Place: settings.Whole{}, Form: Formatted(how, settings.AtMost(4096)), Doc: "A comment."}
}

// Optional returns an optional string setting that PVE stores as one property of a property string.
func Optional(name, property, doc string) settings.Setting {
	return settings.Setting{Name: name, Place: settings.Prop{Name: property}, Form: settings.Text{Stored: SectionText, Validators: []validator.String{NotBlank}}, Doc: doc}
}

// IsUnknown reports whether a value is known only after the apply.
func IsUnknown(value attr.Value) bool { return value != nil && value.IsUnknown() }

// NodeSetting is the attribute "node" of objects that belong to one node.
var NodeSetting = settings.Setting{
	Name: "node", Key: "node", Place: settings.Whole{}, Source: settings.Required, Fixed: true,
	Form: settings.Text{Validators: []validator.String{validators.NodeName()}}, Doc: "The node.",
}

// Normalized is the form of a text that is normalized before it is sent or compared.
type Normalized struct {
	settings.Text
	Normalize func(string) string
}

// Print formats a value as PVE's text.
func (f Normalized) Print(value attr.Value) string { return f.Normalize(f.Text.Print(value)) }

// Same reports whether two values are equivalent.
func (f Normalized) Same(a, b attr.Value) bool { return f.Print(a) == f.Print(b) }

// Checked returns a copy of the text setting s that also has to match format.
func Checked(s settings.Setting, format settings.Format) settings.Setting {
	form, _ := s.Form.(settings.Text)
	form.Formats = slices.Concat(form.Formats, []settings.Format{format})
	s.Form = form
	return s
}

// SetOf returns the form of a set of texts that all have to match format.
func SetOf(spelling settings.ListSpelling, format settings.Format) settings.TextSet {
	return settings.TextSet{Spelling: spelling.As(settings.OneLine, format)}
}

// Text returns an optional text setting.
func Text(name, key, doc string) settings.Setting {
	return settings.Setting{Name: name, Key: key, Place: settings.Whole{}, Form: settings.Text{Stored: SectionText, Validators: []validator.String{stringvalidator.LengthAtLeast(1)}}, Doc: doc}
}

// Required returns a required text setting.
func Required(name, key, doc string) settings.Setting {
	s := Text(name, key, doc)
	s.Source, s.Form = settings.Required, settings.Text{Stored: SectionText, Validators: []validator.String{NotBlank}}
	return s
}

// Fixed returns a required text setting that PVE cannot change after creation.
func Fixed(name, key, doc string) settings.Setting {
	s := Required(name, key, doc)
	s.Fixed = true
	return s
}

// Secret returns two settings: a write-only text, and the version number whose change sends that text again.
func Secret(name, key, doc string) []settings.Setting {
	return CheckedSecret(name, key, doc, validators.Password())
}

// CheckedSecret is like [Secret] with a custom validator, for a secret that is not a password or a token.
func CheckedSecret(name, key, doc string, check validator.String) []settings.Setting {
	return []settings.Setting{
		{Name: name + "_wo", Key: key, Source: settings.Secret, Form: settings.Text{Validators: []validator.String{check}}, Doc: doc + ". Write-only: it is not stored in the state or the plan."},
		{Name: name + "_wo_version", Source: settings.Local, Form: settings.Integer{}, Doc: "A version number for `" + name + "_wo`. Change it to send that secret again."},
	}
}
