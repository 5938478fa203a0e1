package decoys

import (
	"context"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/hashicorp/terraform-plugin-go/tftypes"
)

// descriptionPrefix starts the description of every decoy. The attribute to use follows it.
const descriptionPrefix = "Not supported, and has no effect. Use "

// Is reports whether the attribute with this description is a decoy.
func Is(description string) bool { return strings.HasPrefix(description, descriptionPrefix) }

// GetProviderSchema adds the decoys to the schemas of resources.
func (s *server) GetProviderSchema(ctx context.Context, req *tfprotov6.GetProviderSchemaRequest) (*tfprotov6.GetProviderSchemaResponse, error) {
	resp, err := s.Server.GetProviderSchema(ctx, req)
	if err != nil {
		return nil, err
	}
	for name, o := range resources {
		if schema := resp.ResourceSchemas[name]; schema != nil {
			schema.Block.Attributes = o.declare(schema.Block.Attributes)
		}
	}
	return resp, nil
}

// declare adds the decoys to an object's attributes. They are computed, so that a generated
// configuration omits them. They are not deprecated, for which the CLI would warn of every
// expression that refers to the whole object.
func (o *object) declare(attributes []*tfprotov6.SchemaAttribute) []*tfprotov6.SchemaAttribute {
	for _, each := range attributes {
		if nested := o.nested[each.Name]; nested != nil {
			each.NestedType.Attributes = nested.declare(each.NestedType.Attributes)
		}
	}
	for _, d := range o.decoys {
		attribute := &tfprotov6.SchemaAttribute{
			Name: d.name, Type: tftypes.String, Optional: true, Computed: true,
			Description: descriptionPrefix + "`" + d.instead + "`.", DescriptionKind: tfprotov6.StringKindMarkdown,
		}
		if d.anyType {
			attribute.Type = tftypes.DynamicPseudoType
		}
		attributes = append(attributes, attribute)
	}
	slices.SortFunc(attributes, func(a, b *tfprotov6.SchemaAttribute) int { return strings.Compare(a.Name, b.Name) })
	return attributes
}

// typeOf returns the type of a resource's top-level attribute, with its decoys.
func (s *server) typeOf(resource, attribute string) (tftypes.Type, error) {
	all, err := s.schemas()
	if err != nil {
		return nil, err
	}
	attributes := all.ResourceSchemas[resource].Block.Attributes
	return attributes[slices.IndexFunc(attributes, func(each *tfprotov6.SchemaAttribute) bool { return each.Name == attribute })].ValueType(), nil
}
