package settings

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework-validators/setvalidator"
	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/proxmox/codec"
)

// mode contains the schema flags of an attribute.
type mode struct{ required, optional, computed, secret bool }

// Form is the Terraform type of a setting, together with the syntax of its values in PVE.
type Form interface {
	Attribute(doc string, m mode) schema.Attribute
	Typ() attr.Type
	Null() attr.Value
	Unknown() attr.Value
	// Parse parses PVE's text, and returns an error if it is invalid.
	Parse(text string) (attr.Value, error)
	// Print formats a known value as PVE's text. "" means that the setting is left unset in PVE's
	// configuration.
	Print(value attr.Value) string
	// Same reports whether two known values are equivalent in PVE.
	Same(a, b attr.Value) bool
}

// Boolean is the form of a flag. It is written as 1 or 0. Set On and Off if PVE uses words instead, or stores the
// opposite value.
type Boolean struct{ On, Off string }

// Negated is the form of a boolean whose opposite PVE stores, for example in a key named "disable".
var Negated = Boolean{On: "0", Off: "1"}

// Attribute returns the schema of a setting of this form.
func (f Boolean) Attribute(doc string, m mode) schema.Attribute {
	return schema.BoolAttribute{Required: m.required, Optional: m.optional, Computed: m.computed, MarkdownDescription: doc}
}

// Typ returns the type of the form's values.
func (Boolean) Typ() attr.Type { return types.BoolType }

// Null returns the null value.
func (Boolean) Null() attr.Value { return types.BoolNull() }

// Unknown returns the unknown value.
func (Boolean) Unknown() attr.Value { return types.BoolUnknown() }

// Parse parses PVE's text.
func (f Boolean) Parse(text string) (attr.Value, error) {
	if text == f.On || text == f.Off {
		return types.BoolValue(text == f.On), nil
	}
	switch text {
	case "1", "on", "yes", "true":
		return types.BoolValue(true), nil
	case "0", "off", "no", "false":
		return types.BoolValue(false), nil
	}
	return nil, fmt.Errorf("%q is not a boolean", text)
}

// Print formats a value as PVE's text.
func (f Boolean) Print(value attr.Value) string {
	flag, ok := value.(types.Bool)
	switch {
	case ok && flag.ValueBool() && f.On != "":
		return f.On
	case ok && flag.ValueBool():
		return "1"
	case f.Off != "":
		return f.Off
	}
	return "0"
}

// Same reports whether two values are equivalent.
func (Boolean) Same(a, b attr.Value) bool { return a.Equal(b) }

// Gib is the form of a size in GiB. PVE writes sizes in the largest unit that gives a whole number (3584M), so a
// template's size may be a fraction of a GiB.
type Gib struct{ Validators []validator.Float64 }

// Attribute returns the schema of a setting of this form.
func (f Gib) Attribute(doc string, m mode) schema.Attribute {
	return schema.Float64Attribute{
		Required: m.required, Optional: m.optional, Computed: m.computed, MarkdownDescription: doc, Validators: f.Validators,
	}
}

// Typ returns the type of the form's values.
func (Gib) Typ() attr.Type { return types.Float64Type }

// Null returns the null value.
func (Gib) Null() attr.Value { return types.Float64Null() }

// Unknown returns the unknown value.
func (Gib) Unknown() attr.Value { return types.Float64Unknown() }

// Parse parses PVE's text.
func (Gib) Parse(text string) (attr.Value, error) {
	size, err := codec.ParseSize(text)
	if err != nil {
		return nil, err
	}
	return types.Float64Value(InGiB(size)), nil
}

// Print formats a value as PVE's text.
func (Gib) Print(value attr.Value) string { return BytesOf(value).String() }

// Same reports whether two values are equivalent.
func (Gib) Same(a, b attr.Value) bool { return BytesOf(a) == BytesOf(b) }

// InGiB converts a size to GiB, as written in a Terraform configuration. It first rounds down to whole MiB, but never
// rounds a nonzero size to zero.
func InGiB(size codec.Size) float64 { return float64(size.WholeMiB()) / (1 << 30) }

// BytesOf converts a value in GiB to a size in bytes.
func BytesOf(value attr.Value) codec.Size {
	number, _ := value.(types.Float64)
	return codec.Size(number.ValueFloat64() * (1 << 30))
}

// Text is the form of a string setting.
type Text struct {
	// Stored is how PVE encodes the string, and which strings it cannot store.
	Stored Stored
	// Formats check PVE's requirements for the string.
	Formats []Format
	// Fold normalizes a text for comparison. If it is nil, only surrounding whitespace is ignored.
	Fold func(string) string
	// Covers optionally reports whether one text is a more specific form of another, as a machine type with a pinned
	// version is of the same type without a version. See [Satisfies].
	Covers func(general, special string) bool
	// Words lists the allowed values; nil allows any.
	Words      []string
	Validators []validator.String
	// Sensitive texts are hidden in plans.
	Sensitive bool
}

// Choice returns a Text that allows only the given words.
func Choice(words ...string) Text {
	return Text{Words: words, Validators: []validator.String{stringvalidator.OneOf(words...)}}
}

// Attribute returns the schema of a setting of this form.
func (f Text) Attribute(doc string, m mode) schema.Attribute {
	return schema.StringAttribute{
		Required: m.required, Optional: m.optional, Computed: m.computed, WriteOnly: m.secret, Sensitive: f.Sensitive,
		MarkdownDescription: doc, Validators: f.Validators,
	}
}

// Typ returns the type of the form's values.
func (Text) Typ() attr.Type { return types.StringType }

// Null returns the null value.
func (Text) Null() attr.Value { return types.StringNull() }

// Unknown returns the unknown value.
func (Text) Unknown() attr.Value { return types.StringUnknown() }

// Parse parses PVE's text.
func (f Text) Parse(text string) (attr.Value, error) {
	return types.StringValue(f.Stored.Decode(text)), nil
}

// Print formats a value as PVE's text. PVE treats a whitespace-only text as unset.
func (f Text) Print(value attr.Value) string {
	text := TextOf(value)
	if strings.TrimSpace(text) == "" {
		return ""
	}
	return f.Stored.Encode(text)
}

// Same reports whether two values are equivalent.
func (f Text) Same(a, b attr.Value) bool { return f.folded(a) == f.folded(b) }

// Folded returns a text that is the same for equivalent values of a form, so that a map can find them.
func Folded(f Form, value attr.Value) string {
	switch f := f.(type) {
	case Text:
		return f.folded(value)
	case TextList:
		return strings.Join(f.Spelling.folded(value), "\x00")
	case TextSet:
		return strings.Join(f.sorted(value), "\x00")
	}
	return f.Print(value)
}

// Satisfies reports whether the actual value is the wanted value, or a more specific form of it. The reverse does not
// count: a machine type without a version does not satisfy a machine type with a pinned version.
func Satisfies(f Form, actual, wanted attr.Value) bool {
	if f.Same(actual, wanted) {
		return true
	}
	text, isText := f.(Text)
	return isText && text.Covers != nil && text.Covers(text.folded(wanted), text.folded(actual))
}

// folded returns the text normalized for comparison. PVE trims whitespace around a value.
func (f Text) folded(value attr.Value) string {
	text := f.Stored.comparable(TextOf(value))
	if f.Fold != nil {
		return f.Fold(text)
	}
	return strings.TrimSpace(text)
}

// TextOf returns a string value's text, or "" if it has none.
func TextOf(value attr.Value) string {
	text, _ := value.(types.String)
	return text.ValueString()
}

// TextList is the form of an ordered list of strings.
type TextList struct {
	Spelling   ListSpelling
	Validators []validator.List
}

// TextSet is the form of a set of strings.
type TextSet struct {
	Spelling ListSpelling
	// Words lists the allowed items; nil allows any.
	Words      []string
	Validators []validator.Set
}

// TextSetOf returns a set value with the given items.
func TextSetOf(items ...string) attr.Value {
	return types.SetValueMust(types.StringType, Texts(items))
}

// ListSpelling describes how PVE encodes a list in one string.
type ListSpelling struct {
	Split func(text string) ([]string, error)
	Join  func(items []string) string
	// Fold normalizes an item for comparison. If it is nil, items are compared as they are.
	Fold func(item string) string
	// Stored is how PVE stores each item.
	Stored Stored
	// Formats are PVE's requirements for each item.
	Formats []Format
}

// Attribute returns the schema of a setting of this form.
func (f TextList) Attribute(doc string, m mode) schema.Attribute {
	return schema.ListAttribute{
		Required: m.required, Optional: m.optional, Computed: m.computed, MarkdownDescription: doc,
		ElementType: types.StringType, Validators: f.Validators,
	}
}

// Typ returns the type of the form's values.
func (TextList) Typ() attr.Type { return types.ListType{ElemType: types.StringType} }

// Null returns the null value.
func (TextList) Null() attr.Value { return types.ListNull(types.StringType) }

// Unknown returns the unknown value.
func (TextList) Unknown() attr.Value { return types.ListUnknown(types.StringType) }

// Parse parses PVE's text.
func (f TextList) Parse(text string) (attr.Value, error) {
	items, err := f.Spelling.Split(f.Spelling.Stored.Decode(text))
	if err != nil {
		return nil, err
	}
	return types.ListValueMust(types.StringType, Texts(items)), nil
}

// Print formats a value as PVE's text.
func (f TextList) Print(value attr.Value) string { return f.Spelling.print(value) }

// Same reports whether two values are equivalent.
func (f TextList) Same(a, b attr.Value) bool {
	return slices.Equal(f.Spelling.folded(a), f.Spelling.folded(b))
}

// Attribute returns the schema of a setting of this form.
func (f TextSet) Attribute(doc string, m mode) schema.Attribute {
	if f.Words != nil {
		f.Validators = append(f.Validators, setvalidator.ValueStringsAre(stringvalidator.OneOf(f.Words...)))
	}
	return schema.SetAttribute{
		Required: m.required, Optional: m.optional, Computed: m.computed, MarkdownDescription: doc,
		ElementType: types.StringType, Validators: f.Validators,
	}
}

// Typ returns the type of the form's values.
func (TextSet) Typ() attr.Type { return types.SetType{ElemType: types.StringType} }

// Null returns the null value.
func (TextSet) Null() attr.Value { return types.SetNull(types.StringType) }

// Unknown returns the unknown value.
func (TextSet) Unknown() attr.Value { return types.SetUnknown(types.StringType) }

// Parse parses PVE's text.
func (f TextSet) Parse(text string) (attr.Value, error) {
	items, err := f.Spelling.Split(f.Spelling.Stored.Decode(text))
	if err != nil {
		return nil, err
	}
	return types.SetValueMust(types.StringType, Texts(items)), nil
}

// Print formats a value as PVE's text.
func (f TextSet) Print(value attr.Value) string { return f.Spelling.print(value) }

// Same reports whether two values are equivalent.
func (f TextSet) Same(a, b attr.Value) bool { return slices.Equal(f.sorted(a), f.sorted(b)) }

// sorted returns the distinct items, normalized for comparison.
func (f TextSet) sorted(value attr.Value) []string {
	items := f.Spelling.folded(value)
	slices.Sort(items)
	return slices.Compact(items)
}

// Items returns a value's items as PVE would return them: an element that contains several items is
// split, and an empty one is dropped.
func (s ListSpelling) Items(value attr.Value) []string {
	items, err := s.Split(s.Join(ItemsOf(value)))
	if err != nil {
		return ItemsOf(value)
	}
	return items
}

// As returns a copy of the list spelling whose items are stored in the given encoding, and must match the given
// formats.
func (s ListSpelling) As(stored Stored, formats ...Format) ListSpelling {
	s.Stored, s.Formats = stored, formats
	return s
}

func (s ListSpelling) print(value attr.Value) string { return s.Stored.Encode(s.Join(s.Items(value))) }

func (s ListSpelling) folded(value attr.Value) []string {
	items := slices.Clone(s.Items(value))
	for i := range items {
		items[i] = s.Stored.comparable(items[i])
		if s.Fold != nil {
			items[i] = s.Fold(items[i])
		}
	}
	return items
}

// ItemsOf returns the strings of a list or set, without null elements. An unknown element is returned as "". The
// strings of a set are sorted.
func ItemsOf(value attr.Value) []string {
	var items []string
	for _, item := range elementsOf(value) {
		if !item.IsNull() {
			items = append(items, TextOf(item))
		}
	}
	if _, isSet := value.(types.Set); isSet {
		slices.Sort(items)
	}
	return items
}

// Texts converts Go strings to Terraform string values.
func Texts(items []string) []attr.Value {
	values := make([]attr.Value, 0, len(items))
	for _, item := range items {
		values = append(values, types.StringValue(item))
	}
	return values
}
