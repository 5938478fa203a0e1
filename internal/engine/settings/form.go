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

// mode is who may give an attribute its value.
type mode struct{ required, optional, computed, secret bool }

// Form is the type of a setting, and how PVE spells its values.
type Form interface {
	Attribute(doc string, m mode) schema.Attribute
	Typ() attr.Type
	Null() attr.Value
	Unknown() attr.Value
	// Parse reads PVE's text. A text that cannot be read is an error.
	Parse(text string) (attr.Value, error)
	// Print writes a known value as PVE's text; "" means that nothing is to be
	// set, so that PVE's configuration says nothing.
	Print(value attr.Value) string
	// Same reports whether two known values mean the same in PVE.
	Same(a, b attr.Value) bool
}

// Boolean is a flag, written 1 and 0 unless PVE uses words, or keeps the opposite.
type Boolean struct{ On, Off string }

// Negated is a flag of which PVE keeps the opposite, such as "disable".
var Negated = Boolean{On: "0", Off: "1"}

// Attribute is the schema of a setting of the form.
func (f Boolean) Attribute(doc string, m mode) schema.Attribute {
	return schema.BoolAttribute{Required: m.required, Optional: m.optional, Computed: m.computed, MarkdownDescription: doc}
}

// Typ is the type of the form's values.
func (Boolean) Typ() attr.Type { return types.BoolType }

// Null is its absent value.
func (Boolean) Null() attr.Value { return types.BoolNull() }

// Unknown is its value that is known after apply.
func (Boolean) Unknown() attr.Value { return types.BoolUnknown() }

// Parse reads PVE's text.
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

// Print writes PVE's text.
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

// Same reports whether two values mean one thing.
func (Boolean) Same(a, b attr.Value) bool { return a.Equal(b) }

// Gib is a size in GiB. PVE writes sizes in the largest unit that holds them
// whole (3584M), so that a template's may be a fraction.
type Gib struct{ Validators []validator.Float64 }

// Attribute is the schema of a setting of the form.
func (f Gib) Attribute(doc string, m mode) schema.Attribute {
	return schema.Float64Attribute{
		Required: m.required, Optional: m.optional, Computed: m.computed, MarkdownDescription: doc, Validators: f.Validators,
	}
}

// Typ is the type of the form's values.
func (Gib) Typ() attr.Type { return types.Float64Type }

// Null is its absent value.
func (Gib) Null() attr.Value { return types.Float64Null() }

// Unknown is its value that is known after apply.
func (Gib) Unknown() attr.Value { return types.Float64Unknown() }

// Parse reads PVE's text.
func (Gib) Parse(text string) (attr.Value, error) {
	size, err := codec.ParseSize(text)
	if err != nil {
		return nil, err
	}
	return types.Float64Value(InGiB(size)), nil
}

// Print writes PVE's text.
func (Gib) Print(value attr.Value) string { return BytesOf(value).String() }

// Same reports whether two values mean one thing.
func (Gib) Same(a, b attr.Value) bool { return BytesOf(a) == BytesOf(b) }

// InGiB is a size in GiB, with its fraction.
func InGiB(size codec.Size) float64 { return float64(size) / (1 << 30) }

// BytesOf is the size that a value in GiB means.
func BytesOf(value attr.Value) codec.Size {
	number, _ := value.(types.Float64)
	return codec.Size(number.ValueFloat64() * (1 << 30))
}

// Text is a string.
type Text struct {
	// Stored is how PVE stores it.
	Stored Stored
	// Formats are what PVE demands of it.
	Formats []Format
	// Fold brings a text into the form in which two are compared; nil when only
	// the blanks around them make no difference.
	Fold func(string) string
	// Covers reports whether a text stands for another one, too; nil when none does.
	Covers func(general, special string) bool
	// Words are the only texts there are; nil when any is fine.
	Words      []string
	Validators []validator.String
	// Sensitive texts are hidden in plans.
	Sensitive bool
}

// Choice is one of some words.
func Choice(words ...string) Text {
	return Text{Words: words, Validators: []validator.String{stringvalidator.OneOf(words...)}}
}

// Attribute is the schema of a setting of the form.
func (f Text) Attribute(doc string, m mode) schema.Attribute {
	return schema.StringAttribute{
		Required: m.required, Optional: m.optional, Computed: m.computed, WriteOnly: m.secret, Sensitive: f.Sensitive,
		MarkdownDescription: doc, Validators: f.Validators,
	}
}

// Typ is the type of the form's values.
func (Text) Typ() attr.Type { return types.StringType }

// Null is its absent value.
func (Text) Null() attr.Value { return types.StringNull() }

// Unknown is its value that is known after apply.
func (Text) Unknown() attr.Value { return types.StringUnknown() }

// Parse reads PVE's text.
func (f Text) Parse(text string) (attr.Value, error) {
	return types.StringValue(f.Stored.Decode(text)), nil
}

// Print writes PVE's text. What is nothing but blanks PVE keeps as nothing.
func (f Text) Print(value attr.Value) string {
	text := TextOf(value)
	if strings.TrimSpace(text) == "" {
		return ""
	}
	return f.Stored.Encode(text)
}

// Same reports whether two values mean one thing.
func (f Text) Same(a, b attr.Value) bool {
	one, other := f.folded(a), f.folded(b)
	return one == other || f.Covers != nil && (f.Covers(one, other) || f.Covers(other, one))
}

// folded is the text as it is compared. PVE drops the blanks around a value.
func (f Text) folded(value attr.Value) string {
	text := f.Stored.comparable(TextOf(value))
	if f.Fold != nil {
		return f.Fold(text)
	}
	return strings.TrimSpace(text)
}

// TextOf is a string value's text, "" for none.
func TextOf(value attr.Value) string {
	text, _ := value.(types.String)
	return text.ValueString()
}

// TextList is an ordered list of strings.
type TextList struct {
	Spelling   ListSpelling
	Validators []validator.List
}

// TextSet is a set of strings.
type TextSet struct {
	Spelling ListSpelling
	// Words are the only items there are; nil when any is fine.
	Words      []string
	Validators []validator.Set
}

// TextSetOf is a set of these texts.
func TextSetOf(items ...string) attr.Value {
	return types.SetValueMust(types.StringType, Texts(items))
}

// ListSpelling is how PVE writes several texts as one.
type ListSpelling struct {
	Split func(text string) ([]string, error)
	Join  func(items []string) string
	// Fold brings an item into the form in which two are compared; nil when
	// they are compared as they are.
	Fold func(item string) string
	// Stored is how PVE stores each item.
	Stored Stored
	// Formats are what PVE demands of each item.
	Formats []Format
}

// Attribute is the schema of a setting of the form.
func (f TextList) Attribute(doc string, m mode) schema.Attribute {
	return schema.ListAttribute{
		Required: m.required, Optional: m.optional, Computed: m.computed, MarkdownDescription: doc,
		ElementType: types.StringType, Validators: f.Validators,
	}
}

// Typ is the type of the form's values.
func (TextList) Typ() attr.Type { return types.ListType{ElemType: types.StringType} }

// Null is its absent value.
func (TextList) Null() attr.Value { return types.ListNull(types.StringType) }

// Unknown is its value that is known after apply.
func (TextList) Unknown() attr.Value { return types.ListUnknown(types.StringType) }

// Parse reads PVE's text.
func (f TextList) Parse(text string) (attr.Value, error) {
	items, err := f.Spelling.Split(f.Spelling.Stored.Decode(text))
	if err != nil {
		return nil, err
	}
	return types.ListValueMust(types.StringType, Texts(items)), nil
}

// Print writes PVE's text.
func (f TextList) Print(value attr.Value) string { return f.Spelling.print(value) }

// Same reports whether two values mean one thing.
func (f TextList) Same(a, b attr.Value) bool {
	return slices.Equal(f.Spelling.folded(a), f.Spelling.folded(b))
}

// Attribute is the schema of a setting of the form.
func (f TextSet) Attribute(doc string, m mode) schema.Attribute {
	if f.Words != nil {
		f.Validators = append(f.Validators, setvalidator.ValueStringsAre(stringvalidator.OneOf(f.Words...)))
	}
	return schema.SetAttribute{
		Required: m.required, Optional: m.optional, Computed: m.computed, MarkdownDescription: doc,
		ElementType: types.StringType, Validators: f.Validators,
	}
}

// Typ is the type of the form's values.
func (TextSet) Typ() attr.Type { return types.SetType{ElemType: types.StringType} }

// Null is its absent value.
func (TextSet) Null() attr.Value { return types.SetNull(types.StringType) }

// Unknown is its value that is known after apply.
func (TextSet) Unknown() attr.Value { return types.SetUnknown(types.StringType) }

// Parse reads PVE's text.
func (f TextSet) Parse(text string) (attr.Value, error) {
	items, err := f.Spelling.Split(f.Spelling.Stored.Decode(text))
	if err != nil {
		return nil, err
	}
	return types.SetValueMust(types.StringType, Texts(items)), nil
}

// Print writes PVE's text.
func (f TextSet) Print(value attr.Value) string { return f.Spelling.print(value) }

// Same reports whether two values mean one thing.
func (f TextSet) Same(a, b attr.Value) bool {
	left, right := f.Spelling.folded(a), f.Spelling.folded(b)
	slices.Sort(left)
	slices.Sort(right)
	return slices.Equal(slices.Compact(left), slices.Compact(right))
}

// Items are the texts of a value as PVE gives them back: a text that holds several
// items is several, and an empty one is none.
func (s ListSpelling) Items(value attr.Value) []string {
	items, err := s.Split(s.Join(ItemsOf(value)))
	if err != nil {
		return ItemsOf(value)
	}
	return items
}

// As returns the spelling for items that PVE stores in that way, and of which it demands these formats.
func (s ListSpelling) As(stored Stored, formats ...Format) ListSpelling {
	s.Stored, s.Formats = stored, formats
	return s
}

func (s ListSpelling) print(value attr.Value) string { return s.Stored.Encode(s.Join(s.Items(value))) }

func (s ListSpelling) folded(value attr.Value) []string {
	items := slices.Clone(s.Items(value))
	for i := range items {
		if items[i] = s.Stored.comparable(items[i]); s.Fold != nil {
			items[i] = s.Fold(items[i])
		}
	}
	return items
}

// ItemsOf are the texts of a list or a set, sorted for a set.
func ItemsOf(value attr.Value) []string {
	var items []string
	switch collection := value.(type) {
	case types.List:
		for _, item := range collection.Elements() {
			items = append(items, TextOf(item))
		}
	case types.Set:
		for _, item := range collection.Elements() {
			items = append(items, TextOf(item))
		}
		slices.Sort(items)
	}
	return items
}

// Texts are strings as values.
func Texts(items []string) []attr.Value {
	values := make([]attr.Value, 0, len(items))
	for _, item := range items {
		values = append(values, types.StringValue(item))
	}
	return values
}
