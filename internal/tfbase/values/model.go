package values

import (
	"context"
	"fmt"
	"reflect"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-go/tftypes"
)

// ModelToTerraform encodes a struct with tfsdk tags like the framework's State.Set, which takes ten times as long for a
// list of objects. The struct must fit typ.
func ModelToTerraform(ctx context.Context, typ tftypes.Type, model any) (tftypes.Value, error) {
	return encode(ctx, typ, reflect.ValueOf(model))
}

func encode(ctx context.Context, typ tftypes.Type, from reflect.Value) (tftypes.Value, error) {
	if value, isValue := reflect.TypeAssert[attr.Value](from); isValue {
		return ToTerraform(ctx, typ, value)
	}
	if kind := from.Kind(); kind == reflect.Pointer || kind == reflect.Slice || kind == reflect.Map {
		if from.IsNil() {
			return tftypes.NewValue(typ, nil), nil
		}
	}
	switch typ := typ.(type) {
	case tftypes.Object:
		return encodeStruct(ctx, typ, reflect.Indirect(from))
	case tftypes.Map:
		members := make(map[string]tftypes.Value, from.Len())
		for key, each := range from.Seq2() {
			member, err := encode(ctx, typ.ElementType, each)
			if err != nil {
				return tftypes.Value{}, err
			}
			members[key.String()] = member
		}
		return tftypes.NewValue(typ, members), nil
	case tftypes.List:
		elements := make([]tftypes.Value, from.Len())
		for i := range elements {
			var err error
			if elements[i], err = encode(ctx, typ.ElementType, from.Index(i)); err != nil {
				return tftypes.Value{}, err
			}
		}
		return tftypes.NewValue(typ, elements), nil
	}
	if err := tftypes.ValidateValue(typ, from.Interface()); err != nil {
		return tftypes.Value{}, err
	}
	return tftypes.NewValue(typ, from.Interface()), nil
}

func encodeStruct(ctx context.Context, typ tftypes.Object, from reflect.Value) (tftypes.Value, error) {
	members := make(map[string]tftypes.Value, len(typ.AttributeTypes))
	for field, each := range from.Fields() {
		name := field.Tag.Get("tfsdk")
		if typ.AttributeTypes[name] == nil {
			continue
		}
		member, err := encode(ctx, typ.AttributeTypes[name], each)
		if err != nil {
			return tftypes.Value{}, fmt.Errorf("%s: %w", name, err)
		}
		members[name] = member
	}
	if len(members) != len(typ.AttributeTypes) {
		return tftypes.Value{}, fmt.Errorf("%s has %d attributes, want %d", from.Type(), len(members), len(typ.AttributeTypes))
	}
	return tftypes.NewValue(typ, members), nil
}
