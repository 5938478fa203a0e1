// Package values converts between the protocol's values and the Plugin Framework's. The framework
// rebuilds and compares the type of each nested value at every level, even if the value is null,
// as most of a guest's are. These functions take the types from the schema instead. The package also
// compares values that may contain large sets.
package values

import (
	"context"
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"
	"github.com/hashicorp/terraform-plugin-go/tftypes"
)

// FromTerraform is like [attr.Type.ValueFromTerraform] for a value that was decoded as typ.
func FromTerraform(ctx context.Context, typ attr.Type, raw tftypes.Value) (attr.Value, error) {
	switch typ := typ.(type) {
	case types.ObjectType:
		if raw.IsNull() {
			return types.ObjectNull(typ.AttrTypes), nil
		}
		if raw.IsKnown() {
			members, err := membersFrom(ctx, raw, func(name string) attr.Type { return typ.AttrTypes[name] })
			if err != nil {
				return nil, err
			}
			return types.ObjectValueMust(typ.AttrTypes, members), nil
		}
	case types.MapType:
		if raw.IsNull() {
			return types.MapNull(typ.ElemType), nil
		}
		if raw.IsKnown() {
			members, err := membersFrom(ctx, raw, func(string) attr.Type { return typ.ElemType })
			if err != nil {
				return nil, err
			}
			return types.MapValueMust(typ.ElemType, members), nil
		}
	}
	return typ.ValueFromTerraform(ctx, raw)
}

func membersFrom(ctx context.Context, raw tftypes.Value, typeOf func(name string) attr.Type) (map[string]attr.Value, error) {
	var all map[string]tftypes.Value
	if err := raw.As(&all); err != nil {
		return nil, err
	}
	members := make(map[string]attr.Value, len(all))
	for name, each := range all {
		member, err := FromTerraform(ctx, typeOf(name), each)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		members[name] = member
	}
	return members, nil
}

// ToTerraform is like [attr.Value.ToTerraformValue], and fails unless the value fits typ. Nil is null.
func ToTerraform(ctx context.Context, typ tftypes.Type, value attr.Value) (tftypes.Value, error) {
	if value == nil || value.IsNull() {
		return tftypes.NewValue(typ, nil), nil
	}
	if value.IsUnknown() {
		return tftypes.NewValue(typ, tftypes.UnknownValue), nil
	}
	switch value := value.(type) {
	case types.Object:
		if object, is := typ.(tftypes.Object); is {
			return ObjectToTerraform(ctx, object, value.Attributes())
		}
	case types.Map:
		if mapping, is := typ.(tftypes.Map); is {
			return membersTo(ctx, typ, value.Elements(), func(string) tftypes.Type { return mapping.ElementType })
		}
	}
	raw, err := value.ToTerraformValue(ctx)
	if err == nil && !raw.Type().UsableAs(typ) {
		err = fmt.Errorf("got %s, want %s", raw.Type(), typ)
	}
	return raw, err
}

// ObjectToTerraform is like [ToTerraform] for the attributes of an object.
func ObjectToTerraform(ctx context.Context, typ tftypes.Object, attributes map[string]attr.Value) (tftypes.Value, error) {
	if len(attributes) != len(typ.AttributeTypes) {
		return tftypes.Value{}, fmt.Errorf("got %d attributes, want %d", len(attributes), len(typ.AttributeTypes))
	}
	return membersTo(ctx, typ, attributes, func(name string) tftypes.Type { return typ.AttributeTypes[name] })
}

func membersTo(ctx context.Context, typ tftypes.Type, all map[string]attr.Value, typeOf func(name string) tftypes.Type) (tftypes.Value, error) {
	members := make(map[string]tftypes.Value, len(all))
	for name, each := range all {
		of := typeOf(name)
		if of == nil {
			return tftypes.Value{}, fmt.Errorf("%s: no such attribute", name)
		}
		member, err := ToTerraform(ctx, of, each)
		if err != nil {
			return tftypes.Value{}, fmt.Errorf("%s: %w", name, err)
		}
		members[name] = member
	}
	return tftypes.NewValue(typ, members), nil
}
