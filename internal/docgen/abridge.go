package main

import (
	"maps"
	"regexp"
	"strings"

	tfjson "github.com/hashicorp/terraform-json"
)

// abridge removes from the resources' schemas what would only lengthen their pages: attributes that
// exist to be rejected, the framework's paragraph on each of the timeouts, and explanations of terms.
func abridge(schemas *tfjson.ProviderSchema) {
	for _, resource := range schemas.ResourceSchemas {
		attributes := resource.Block.Attributes
		maps.DeleteFunc(attributes, func(_ string, a *tfjson.SchemaAttribute) bool {
			return strings.HasPrefix(a.Description, "Not supported")
		})
		dropExplanations(attributes)
		if timeouts := attributes["timeouts"]; timeouts != nil && timeouts.AttributeNestedType != nil {
			timeouts.Description = "Overrides [the provider's timeouts](../index.md#nestedatt--timeouts)."
			for _, operation := range timeouts.AttributeNestedType.Attributes {
				operation.Description = ""
			}
		}
	}
}

// explanation matches what a description adds to Terraform's terms "forces replacement" and "write-only".
// A page has a link for the latter.
var explanation = regexp.MustCompile(`(forces replacement): the [\w -]+ is destroyed and recreated| Write-only: it is not stored in the state or the plan\.`)

func dropExplanations(all attributes) {
	for _, attribute := range all {
		attribute.Description = explanation.ReplaceAllString(attribute.Description, "$1")
		dropExplanations(nestedIn(attribute))
	}
}
