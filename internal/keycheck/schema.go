package keycheck

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"

	"terraform-provider-proxmox/internal/server/decoys"
)

// Schema has this provider's blocks by kind and type, such as "resource.proxmox_vm" and "provider.proxmox".
type Schema map[string]Object

// Whole returns the schema for any types. It is an [Options.Schema] for a caller that has read all of it.
func (s Schema) Whole(map[string]bool) (Schema, error) { return s, nil }

// Object has the attributes of a block or of a nested attribute.
type Object map[string]Attribute

// Attribute is what the check needs to know of an attribute.
type Attribute struct {
	Required bool
	// Decoy is set for a name that the schema has only to report it, and says what to write instead.
	Decoy string
	// Nested has the attributes of an object or, if Collection is set, of the elements of a map, list or set.
	Nested     Object
	Collection bool
}

// ReadSchema returns the schema of a provider's server.
func ReadSchema(ctx context.Context, server tfprotov6.ProviderServer) (Schema, error) {
	all, err := server.GetProviderSchema(ctx, &tfprotov6.GetProviderSchemaRequest{})
	if err != nil {
		return nil, err
	}
	if all.Provider == nil {
		return nil, errors.New("the provider has no schema")
	}
	schema := Schema{"provider." + localName: objectOf(all.Provider.Block.Attributes)}
	for kind, types := range map[string]map[string]*tfprotov6.Schema{
		"resource": all.ResourceSchemas, "data": all.DataSourceSchemas, "ephemeral": all.EphemeralResourceSchemas,
	} {
		for name, each := range types {
			schema[kind+"."+name] = objectOf(each.Block.Attributes)
		}
	}
	for name, each := range all.ActionSchemas {
		schema["action."+name] = objectOf(each.Schema.Block.Attributes)
	}
	return schema, nil
}

func objectOf(attributes []*tfprotov6.SchemaAttribute) Object {
	object := Object{}
	for _, each := range attributes {
		attribute := Attribute{Required: each.Required}
		if decoys.Is(each.Description) {
			attribute.Decoy = each.Description
		}
		if each.NestedType != nil {
			attribute.Nested = objectOf(each.NestedType.Attributes)
			attribute.Collection = each.NestedType.Nesting != tfprotov6.SchemaObjectNestingModeSingle
		}
		object[each.Name] = attribute
	}
	return object
}

// Required returns the names of the required attributes, in order.
func (o Object) Required() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(o)), func(name string) bool { return !o[name].Required })
}
