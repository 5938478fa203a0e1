package messages

import (
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/hashicorp/terraform-plugin-go/tftypes"
)

// unsetValues are what other providers and modules write for "not set".
var unsetValues = map[string]tftypes.Value{
	"0": tftypes.NewValue(tftypes.Number, 0), "-1": tftypes.NewValue(tftypes.Number, -1), `""`: tftypes.NewValue(tftypes.String, ""),
}

// hintAtNull adds the remedy to each error about an optional attribute that has one of unsetValues.
func (s *server) hintAtNull(resource string, config *tfprotov6.DynamicValue, diagnostics []*tfprotov6.Diagnostic) {
	var schema *tfprotov6.Schema
	var values tftypes.Value
	for _, each := range diagnostics {
		if each.Severity != tfprotov6.DiagnosticSeverityError || each.Attribute == nil || strings.Contains(each.Detail, "null") {
			continue
		}
		if schema == nil {
			all, err := s.schemas()
			if err != nil || config == nil || all.ResourceSchemas[resource] == nil {
				return
			}
			schema = all.ResourceSchemas[resource]
			if values, err = config.Unmarshal(schema.ValueType()); err != nil {
				return
			}
		}
		found, _, _ := tftypes.WalkAttributePath(values, each.Attribute)
		value, isValue := found.(tftypes.Value)
		if !isValue || !isOptional(schema.Block.Attributes, each.Attribute) {
			continue
		}
		for text, unset := range unsetValues {
			if value.Type().Is(unset.Type()) && value.Equal(unset) {
				each.Detail += "\n\n" + text + " does not mean unset. To leave it unset, omit the attribute or set it to null, as in: var.x == " + text + " ? null : var.x"
			}
		}
	}
}

// isOptional reports whether a path ends at an optional attribute.
func isOptional(attributes []*tfprotov6.SchemaAttribute, at *tftypes.AttributePath) (optional bool) {
	for _, step := range at.Steps() {
		name, isName := step.(tftypes.AttributeName)
		optional = false
		if !isName {
			continue
		}
		i := slices.IndexFunc(attributes, func(each *tfprotov6.SchemaAttribute) bool { return each.Name == string(name) })
		if i < 0 {
			return false
		}
		found := attributes[i]
		optional, attributes = found.Optional, nil
		if found.NestedType != nil {
			attributes = found.NestedType.Attributes
		}
	}
	return optional
}
