package settings

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/tfbase"
)

// Shape records which attributes and map entries a configuration sets, without their values. A
// plan passes it to the apply, which takes the values from the planned state.
type Shape map[string]Shape

// ShapeOf returns the shape of a configuration.
func ShapeOf(config Document) Shape { return shapeOf(config.Values) }

func shapeOf(values map[string]attr.Value) Shape {
	shape := Shape{}
	for name, value := range values {
		if !IsNull(value) {
			shape[name] = shapeOf(members(value))
		}
	}
	return shape
}

// members returns the attributes of an object or the entries of a map, and otherwise nil.
func members(value attr.Value) map[string]attr.Value {
	if fields := Fields(value); fields != nil {
		return fields
	}
	return Entries(value)
}

// withMembers returns an object or a map of the same type as value, with the given attributes or entries.
func withMembers(value attr.Value, members map[string]attr.Value) attr.Value {
	if outermost, is := value.(rootObject); is {
		return rootObject{outermost.types, members}
	}
	if object, isObject := value.(types.Object); isObject {
		return types.ObjectValueMust(object.AttributeTypes(context.Background()), members)
	}
	return types.MapValueMust(value.(types.Map).ElementType(context.Background()), members)
}

// Select returns the planned values of the attributes that the configuration sets, plus the write-only values. All
// other attributes are null, and maps have only the configured entries.
func (s Shape) Select(plan Document, writeOnly tfbase.WriteOnly) Document {
	selected := plan.Clone()
	s.selectFields(path.Empty(), selected.Values, writeOnly)
	return selected
}

func (s Shape) selectFields(at path.Path, fields map[string]attr.Value, writeOnly tfbase.WriteOnly) {
	for name, value := range fields {
		shape, isSet := s[name]
		switch secret, isSecret := writeOnly.At(at.AtName(name)); {
		case isSecret:
			fields[name] = secret
		case isSet:
			fields[name] = shape.selectIn(at.AtName(name), value, writeOnly)
		case !value.IsNull():
			fields[name] = valueOf(value.Type(context.Background()), nil)
		}
	}
}

func (s Shape) selectIn(at path.Path, value attr.Value, writeOnly tfbase.WriteOnly) attr.Value {
	if fields := Fields(value); fields != nil {
		s.selectFields(at, fields, writeOnly)
		return withMembers(value, fields)
	}
	entries := Entries(value)
	if entries == nil {
		return value
	}
	for key, entry := range entries {
		if shape, isSet := s[key]; isSet {
			entries[key] = shape.selectIn(at.AtMapKey(key), entry, writeOnly)
		} else if Fields(entry) != nil {
			delete(entries, key)
		}
	}
	return withMembers(value, entries)
}
