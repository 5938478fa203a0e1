package main

import (
	"maps"
	"strings"

	tfjson "github.com/hashicorp/terraform-json"
)

// abridge removes from the resources' schemas what would only lengthen their pages: attributes that
// exist to be rejected, and the framework's paragraph on each of the timeouts.
func abridge(schemas *tfjson.ProviderSchema) {
	for _, resource := range schemas.ResourceSchemas {
		attributes := resource.Block.Attributes
		maps.DeleteFunc(attributes, func(_ string, a *tfjson.SchemaAttribute) bool {
			return strings.HasPrefix(a.Description, "Not supported")
		})
		if timeouts := attributes["timeouts"]; timeouts != nil && timeouts.AttributeNestedType != nil {
			timeouts.Description = "Overrides [the provider's timeouts](../index.md#nestedatt--timeouts)."
			for _, operation := range timeouts.AttributeNestedType.Attributes {
				operation.Description = ""
			}
		}
	}
}
