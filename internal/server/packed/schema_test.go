package packed

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/provider"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
)

// SchemasOf returns the schemas of a provider's packed resources by their names.
func SchemasOf(ctx context.Context, p provider.Provider) map[string]schema.Schema {
	schemas := map[string]schema.Schema{}
	for name, each := range variantsOf(ctx, p) {
		schemas[name] = each.realSchema(ctx).schema.Schema
	}
	return schemas
}

// Unsupported lists the schema features that a packed variant would ignore or panic on.
func Unsupported(s schema.Schema) []string {
	var found []string
	for name := range s.Blocks {
		found = append(found, name+" is a block, which is not validated: use a nested attribute")
	}
	for name, attribute := range s.Attributes {
		found = append(found, unsupported(name, attribute)...)
	}
	return found
}

func unsupported(at string, attribute schema.Attribute) []string {
	found := planning(at, reflect.ValueOf(attribute))
	nested, is := attribute.(schema.NestedAttribute)
	if !is {
		kind := strings.TrimSuffix(reflect.TypeOf(attribute).Name(), "Attribute")
		if !slices.Contains([]string{"String", "Bool", "Int64", "Float64", "List", "Set", "Map", "Dynamic"}, kind) {
			found = append(found, fmt.Sprintf("%s is of type %s, whose validators are not run", at, kind))
		}
		return found
	}

	object := nested.GetNestedObject()
	if _, single := attribute.(schema.SingleNestedAttribute); !single {
		found = append(found, planning(at+"[*]", reflect.ValueOf(object))...)
		if validated, is := object.(interface{ ObjectValidators() []validator.Object }); is && len(validated.ObjectValidators()) != 0 {
			found = append(found, at+"[*] has validators, which are not run: validate the collection")
		}
	}
	for name, child := range object.GetAttributes() {
		found = append(found, unsupported(at+"."+name, child)...)
	}
	return found
}

// planning reports the fields of an attribute that only the framework's own planning reads.
func planning(at string, attribute reflect.Value) []string {
	var found []string
	for _, name := range []string{"Default", "PlanModifiers"} {
		if field := attribute.FieldByName(name); field.IsValid() && !field.IsNil() && (field.Kind() != reflect.Slice || field.Len() != 0) {
			found = append(found, at+" has "+name+", which a packed resource ignores: plan it in ModifyPlan")
		}
	}
	return found
}
