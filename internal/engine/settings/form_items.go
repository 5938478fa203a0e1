package settings

import (
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"
)

// Items is a set of objects, such as the devices of a mapping. PVE writes each as a property string
// on its own line.
type Items struct {
	// Of contains the settings of one item, each mapped to a property.
	Of *Group
	// Validators check the set.
	Validators []validator.Set
}

// Attribute returns the schema of a setting of this form.
func (f Items) Attribute(doc string, m mode) schema.Attribute {
	attributes := map[string]schema.Attribute{}
	for i := range f.Of.Settings {
		s := &f.Of.Settings[i]
		attributes[s.Name] = s.Form.Attribute(s.Description(), mode{required: s.Source == Required, optional: s.Source != Required})
	}
	return schema.SetNestedAttribute{
		Required: m.required, Optional: m.optional, Computed: m.computed, MarkdownDescription: doc, Validators: f.Validators,
		NestedObject: schema.NestedAttributeObject{Attributes: attributes},
	}
}

// Typ returns the type of the form's values.
func (f Items) Typ() attr.Type { return types.SetType{ElemType: f.Of.ObjectType()} }

// Null returns the null value.
func (f Items) Null() attr.Value { return types.SetNull(f.Of.ObjectType()) }

// Unknown returns the unknown value.
func (f Items) Unknown() attr.Value { return types.SetUnknown(f.Of.ObjectType()) }

// Parse parses PVE's text.
func (f Items) Parse(text string) (attr.Value, error) {
	var items []attr.Value
	for line := range strings.Lines(text) {
		reader := Reader{Values: map[string]string{"": strings.Trim(line, " \t\r\n")}, Purpose: Owning}
		items = append(items, reader.Object(f.Of, "", nil))
		if err := reader.Err(); err != nil {
			return nil, err
		}
	}
	return types.SetValueMust(f.Of.ObjectType(), items), nil
}

// Print formats a value as PVE's text, sorted.
func (f Items) Print(value attr.Value) string {
	set, _ := value.(types.Set)
	var lines []string
	for _, item := range set.Elements() {
		line, fields := "", Fields(item)
		for i := range f.Of.Settings {
			if s := &f.Of.Settings[i]; IsKnown(fields[s.Name]) {
				line, _ = s.Place.Put(line, s.Form.Print(fields[s.Name])) // Put cannot fail to parse its own output.
			}
		}
		lines = append(lines, line)
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

// Same reports whether two values are equivalent.
func (f Items) Same(a, b attr.Value) bool { return f.Print(a) == f.Print(b) }
