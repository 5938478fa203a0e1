package settings

import (
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"
)

// Items is the form of a set of objects, such as the devices of a resource mapping. PVE writes each object as a
// property string on its own line.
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
func (f Items) Print(value attr.Value) string { return f.Rewrite("", value) }

// Rewrite formats a value like Print, as the replacement for PVE's current text. An item that is already in that text
// keeps the properties for which the provider has no setting.
func (f Items) Rewrite(text string, value attr.Value) string {
	set, _ := value.(types.Set)
	items := set.Elements()
	lines := f.linesOf(items, strings.Split(text, "\n"))
	for n, item := range items {
		fields := Fields(item)
		for i := range f.Of.Settings { // Put and Drop cannot fail on a line that was parsed before.
			if s := &f.Of.Settings[i]; IsKnown(fields[s.Name]) {
				lines[n], _ = s.Place.Put(lines[n], s.Form.Print(fields[s.Name]))
			} else {
				lines[n], _ = s.Place.Drop(lines[n])
			}
		}
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

// linesOf finds, for each item of the set, the property string that stores the item in PVE now, or "" if there is none.
// It first looks for a string with the same values of all required settings. For the items that remain, it compares
// only the first setting, such as the node of a resource mapping's device.
func (f Items) linesOf(items []attr.Value, old []string) []string {
	lines := make([]string, len(items))
	for _, compared := range [][]Setting{f.Of.Settings, f.Of.Settings[:1]} {
		unused := map[string][]int{}
		for i, line := range old {
			if key, isComplete := requiredIn(compared, func(s *Setting) attr.Value { return s.valueIn(line) }); isComplete && line != "" {
				unused[key] = append(unused[key], i)
			}
		}
		for n, item := range items {
			key, _ := requiredIn(compared, func(s *Setting) attr.Value { return Field(item, s.Name) })
			if at := unused[key]; len(at) > 0 && lines[n] == "" {
				lines[n], old[at[0]], unused[key] = strings.TrimSpace(old[at[0]]), "", at[1:]
			}
		}
	}
	return lines
}

// requiredIn joins the values of the required settings in a list, so that equivalent ones give the same key.
func requiredIn(of []Setting, valueOf func(*Setting) attr.Value) (key string, isComplete bool) {
	for i := range of {
		s := &of[i]
		if s.Source != Required {
			continue
		}
		value := valueOf(s)
		if value == nil {
			return "", false
		}
		key += Folded(s.Form, value) + "\n"
	}
	return key, true
}

// valueIn returns the setting's value in a property string, or nil if that has no valid one.
func (s *Setting) valueIn(line string) attr.Value {
	text, isSet := s.Place.Get(line)
	if value, err := s.Form.Parse(text); isSet && err == nil {
		return value
	}
	return nil
}

// Same reports whether two values are equivalent.
func (f Items) Same(a, b attr.Value) bool { return f.Print(a) == f.Print(b) }
