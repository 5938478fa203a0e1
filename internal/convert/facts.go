package convert

import (
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"terraform-provider-proxmox/internal/convert/expr"
)

// knowledge is what a module has found out about its values.
type knowledge struct {
	constants *hcl.EvalContext
	chances   map[string]expr.Chance
	aliases   map[string]*referent
}

// maxInstances limits how many instances are evaluated to learn an expression's values.
const maxInstances = 256

// alwaysSet are the attributes of this provider's resources that are never null, empty or zero.
var alwaysSet = []string{"vmid", "name", "hostname", "node", "volume_id", "user_id", "token_id", "security_group", "id"}

// constantText returns an attribute that is a constant string, number or bool, and "" otherwise.
func constantText(body *hclsyntax.Body, name string) string {
	attribute := body.Attributes[name]
	if attribute == nil {
		return ""
	}
	value, constant := expr.Evaluate(attribute.Expr, nil)
	if !constant {
		return ""
	}
	text, _ := expr.TextOf(value)
	return text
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
func (m *module) facts(body *hclsyntax.Body) expr.Facts {
	return func(node hclsyntax.Expression, value cty.Value) expr.Chance {
		if values, known := m.valuesOf(node, body); known {
			chance := expr.Never
			for _, each := range values {
				chance = max(chance, expr.ChanceOf(each, value))
			}
			return chance
		}
		base, steps := flatten(node)
		root := rootOf(base)
		switch {
		case len(steps) == 0:
		case root == "count" || root == "each" && steps[0].name == "key" && (value.IsNull() || value.RawEquals(cty.StringVal(""))):
			return expr.Never
		case (root == "data" || strings.HasPrefix(root, "proxmox_")) && slices.Contains(alwaysSet, steps[len(steps)-1].name) && isUnset(value):
			return expr.Never
		case len(steps) == 1 && (root == "var" || root == "local"):
			return m.chanceOfName(root, steps[0].name, value)
		}
		return expr.Unknown
	}
}

func isUnset(value cty.Value) bool {
	text, _ := expr.TextOf(value)
	return text == "" || text == "0" || text == "-1"
}

func (m *module) chanceOfName(root, name string, value cty.Value) expr.Chance {
	key := root + "." + name + "=" + string(expr.Literal(value))
	if chance, known := m.chances[key]; known {
		return chance
	}
	if m.chances == nil {
		m.chances = map[string]expr.Chance{}
	}
	m.chances[key] = expr.Unknown // For a cycle.
	if local, declared := m.locals[name]; root == "local" && declared {
		m.chances[key] = m.facts(nil).Chance(local.node, value)
	} else if variable, declared := m.variables[name]; root == "var" && declared {
		m.chances[key] = m.chanceOfVariable(variable.node, value)
	}
	return m.chances[key]
}

// chanceOfVariable goes by the default and the callers. A root module's variable can be given any
// value, except that null is only expected where it is the default.
func (m *module) chanceOfVariable(variable *hclsyntax.Block, value cty.Value) expr.Chance {
	chance := expr.Never
	fallback := variable.Body.Attributes["default"]
	switch {
	case value.IsNull() && constantText(variable.Body, "nullable") == "false":
		return expr.Never
	case fallback != nil:
		chance = m.facts(nil).Chance(fallback.Expr, value)
	}
	if m.isRoot() && !value.IsNull() {
		return max(chance, expr.Unknown)
	}
	for _, caller := range m.callers {
		if argument := caller.block.Body.Attributes[variable.Labels[0]]; argument != nil {
			chance = max(chance, caller.parent.facts(caller.block.Body).Chance(argument.Expr, value))
		}
	}
	return chance
}
