package convert

import (
	"maps"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"terraform-provider-proxmox/internal/convert/expr"
)

// knowledge is what a module has found out about its values.
type knowledge struct {
	constants *hcl.EvalContext
	origins   map[string][]expr.Origin
	handovers map[string]*hclsyntax.Block
	cargoes   map[string]*namedCargo
	aliases   map[string]*referent
	// sensitive caches [module.mayBeSensitive].
	sensitive map[hclsyntax.Expression]bool
	// knownReaders caches [module.readers].
	knownReaders *readers
	// descriptions has the snippets whose files an output describes, and shownTexts what else a root output has.
	descriptions map[string][]*resource
	shownTexts   map[string]cargo
	comparisons  map[*hclsyntax.BinaryOpExpr]cargo
}

// maxInstances limits how many instances are evaluated to learn an expression's values.
const maxInstances = 256

// constantText returns an attribute that is a constant string, number or bool, and "" otherwise.
func constantText(body *hclsyntax.Body, name string) string {
	attribute := body.Attributes[name]
	if attribute == nil {
		return ""
	}
	return textOf(attribute.Expr)
}

// context returns an evaluation context with the locals that are constant.
func (m *module) context() *hcl.EvalContext {
	if m.constants == nil {
		ctx := &hcl.EvalContext{Functions: maps.Clone(expr.Functions), Variables: map[string]cty.Value{}}
		delete(ctx.Functions, "try") // These two would hide that a value is not constant.
		delete(ctx.Functions, "can")
		delete(ctx.Functions, "replace") // Terraform's also takes a regular expression.
		locals := map[string]cty.Value{}
		for name, local := range m.locals {
			if value, constant := expr.Evaluate(local.node, ctx); constant {
				locals[name] = value
			}
		}
		ctx.Variables["local"] = cty.ObjectVal(locals)
		m.constants = ctx
	}
	return m.constants
}

// valuesOf returns the values that an expression has in the instances of a block, if they are known.
func (m *module) valuesOf(node hclsyntax.Expression, body *hclsyntax.Body) ([]cty.Value, bool) {
	ctx := m.context()
	if value, constant := expr.Evaluate(node, ctx); constant {
		return []cty.Value{value}, true
	}
	name, repeat := repetitionOf(body)
	if repeat == nil {
		return nil, false
	}
	over, constant := expr.Evaluate(repeat.Expr, ctx)
	var variables []cty.Value
	switch {
	case !constant || over.IsNull():
		return nil, false
	case name == "count" && over.Type() == cty.Number:
		n, _ := over.AsBigFloat().Int64()
		for i := range min(n, maxInstances+1) {
			variables = append(variables, cty.ObjectVal(map[string]cty.Value{"index": cty.NumberIntVal(i)}))
		}
	case name == "for_each" && over.CanIterateElements() && over.LengthInt() <= maxInstances:
		name = "each"
		for it := over.ElementIterator(); it.Next(); {
			key, value := it.Element()
			variables = append(variables, cty.ObjectVal(map[string]cty.Value{"key": key, "value": value}))
		}
	}
	values := make([]cty.Value, len(variables))
	for i, variable := range variables {
		inner := &hcl.EvalContext{Functions: ctx.Functions, Variables: map[string]cty.Value{"local": ctx.Variables["local"], name: variable}}
		if values[i], constant = expr.Evaluate(node, inner); !constant {
			return nil, false
		}
	}
	return values, len(values) > 0 && len(values) <= maxInstances
}

// repetitionOf returns a block's count or for_each, or nil.
func repetitionOf(body *hclsyntax.Body) (string, *hclsyntax.Attribute) {
	for _, name := range []string{"count", "for_each"} {
		if body != nil && body.Attributes[name] != nil {
			return name, body.Attributes[name]
		}
	}
	return "", nil
}

// facts returns what is known about the references in a block, which may be nil.
func (m *module) facts(body *hclsyntax.Body) expr.Facts { return m.frameOf(body).facts() }
