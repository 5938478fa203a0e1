// Package rows has the rows and text formats that the tables of several kinds of objects
// share.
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

// WithForm is a setting with another form.
func WithForm(s settings.Setting, form settings.Form) settings.Setting {
	s.Form = form
	return s
}

// IsEmptySet reports whether a set is known to say nothing: it is null, or has blank texts at most.
func IsEmptySet(value attr.Value) bool {
	set, _ := value.(types.Set)
	return !set.IsUnknown() && !slices.ContainsFunc(set.Elements(), func(item attr.Value) bool {
		text, isText := item.(types.String)
		return !isText || text.IsUnknown() || strings.TrimSpace(text.ValueString()) != ""
	})
}

// Comment is the comment of an object, stored in one of the ways that PVE has.
func Comment(how settings.Stored) settings.Setting {
	return settings.Setting{Name: "comment", Key: "comment", Place: settings.Whole{}, Form: Formatted(how, settings.AtMost(4096)), Doc: "A comment."}
}

// Optional is an optional text property of a property string.
func Optional(name, property, doc string) settings.Setting {
	return settings.Setting{Name: name, Place: settings.Prop{Name: property}, Form: settings.Text{Stored: SectionText, Validators: []validator.String{NotBlank}}, Doc: doc}
}

// IsUnknown reports whether a value is known only after the apply.
func IsUnknown(value attr.Value) bool { return value != nil && value.IsUnknown() }

// NodeSetting names the node of what each node has.
var NodeSetting = settings.Setting{
	Name: "node", Key: "node", Place: settings.Whole{}, Source: settings.Required, Fixed: true,
	Form: settings.Text{Validators: []validator.String{validators.NodeName()}}, Doc: "The node.",
}

// Normalized is a text that is sent, and compared, in one of its spellings.
type Normalized struct {
	settings.Text
	Normalize func(string) string
}

// Print writes PVE's text.
func (f Normalized) Print(value attr.Value) string { return f.Normalize(f.Text.Print(value)) }

// Same reports whether two values mean one thing.
func (f Normalized) Same(a, b attr.Value) bool { return f.Print(a) == f.Print(b) }

// Checked is a text setting with one more format.
func Checked(s settings.Setting, format settings.Format) settings.Setting {
	form, _ := s.Form.(settings.Text)
	form.Formats = slices.Concat(form.Formats, []settings.Format{format})
	s.Form = form
	return s
}

// SetOf is a set of texts of one format.
func SetOf(spelling settings.ListSpelling, format settings.Format) settings.TextSet {
	return settings.TextSet{Spelling: spelling.As(settings.OneLine, format)}
}

// Text is a setting that is one text.
func Text(name, key, doc string) settings.Setting {
	return settings.Setting{Name: name, Key: key, Place: settings.Whole{}, Form: settings.Text{Stored: SectionText, Validators: []validator.String{stringvalidator.LengthAtLeast(1)}}, Doc: doc}
}

// Required is a required text setting.
func Required(name, key, doc string) settings.Setting {
	s := Text(name, key, doc)
	s.Source, s.Form = settings.Required, settings.Text{Stored: SectionText, Validators: []validator.String{NotBlank}}
	return s
}

// Fixed is one that PVE never changes.
func Fixed(name, key, doc string) settings.Setting {
	s := Required(name, key, doc)
	s.Fixed = true
	return s
}

// Secret is a write-only text, with the version that has it sent again.
func Secret(name, key, doc string) []settings.Setting {
	return []settings.Setting{
		{Name: name + "_wo", Key: key, Source: settings.Secret, Form: settings.Text{}, Doc: doc + ". Write-only: it is not stored in the state or the plan."},
		{Name: name + "_wo_version", Source: settings.Local, Form: settings.Integer{}, Doc: "Change it to send `" + name + "_wo` again."},
	}
}
