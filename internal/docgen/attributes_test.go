package main

import (
	"testing"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	tfjson "github.com/hashicorp/terraform-json"
)

// TestExampleAttributesExist checks the nested attributes in all examples against the schema. No CLI
// does this: it silently drops unknown attributes of an object.
func TestExampleAttributesExist(t *testing.T) {
	t.Parallel()

	found := read(t)
	seen := 0
	for _, block := range shownBlocks(t) {
		seen += checkExpressions(t, block.Body.Attributes, attributesOf(found, block))
	}
	const few = 200
	if seen < few {
		t.Errorf("only %d nested attributes are shown: this test looks in the wrong place", seen)
	}
}

// attributesOf returns the attributes that a block may set, or nil if the block does not belong to
// this provider.
func attributesOf(s *tfjson.ProviderSchema, block *hclsyntax.Block) map[string]*tfjson.SchemaAttribute {
	switch {
	case block.Type == "provider":
		return s.ConfigSchema.Block.Attributes
	case block.Type == "resource" && len(block.Labels) > 0 && s.ResourceSchemas[block.Labels[0]] != nil:
		return s.ResourceSchemas[block.Labels[0]].Block.Attributes
	case block.Type == "data" && len(block.Labels) > 0 && s.DataSourceSchemas[block.Labels[0]] != nil:
		return s.DataSourceSchemas[block.Labels[0]].Block.Attributes
	}
	return nil
}

// checkExpressions checks the values of attributes and returns the number of nested attributes that
// it saw.
func checkExpressions(t *testing.T, set hclsyntax.Attributes, known map[string]*tfjson.SchemaAttribute) (seen int) {
	t.Helper()

	for name, each := range set {
		if inner := known[name]; inner != nil && inner.AttributeNestedType != nil {
			nested := inner.AttributeNestedType
			seen += checkNested(t, each.Expr, nested.NestingMode, nested.Attributes)
		}
	}
	return seen
}

func checkNested(t *testing.T, value hclsyntax.Expression, mode tfjson.SchemaNestingMode, known map[string]*tfjson.SchemaAttribute) (seen int) {
	t.Helper()

	switch value := value.(type) {
	case *hclsyntax.ObjectConsExpr:
		for _, item := range value.Items {
			if mode == tfjson.SchemaNestingModeMap {
				seen += checkNested(t, item.ValueExpr, tfjson.SchemaNestingModeSingle, known)
				continue
			}
			name := hcl.ExprAsKeyword(item.KeyExpr)
			inner, exists := known[name]
			if seen++; !exists {
				t.Errorf("%s: unknown attribute %q", item.KeyExpr.Range(), name)
				continue
			}
			if inner.AttributeNestedType != nil {
				seen += checkNested(t, item.ValueExpr, inner.AttributeNestedType.NestingMode, inner.AttributeNestedType.Attributes)
			}
		}
	case *hclsyntax.TupleConsExpr:
		for _, element := range value.Exprs {
			seen += checkNested(t, element, tfjson.SchemaNestingModeSingle, known)
		}
	}
	return seen
}
