package expr

import (
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

// Chance is what is known about whether an expression has a certain value.
type Chance int

// The chances, in rising order.
const (
	Never Chance = iota
	// Unknown means that nothing rules the value out.
	Unknown
	// Seen means that the configuration has the value in a default, an argument or a branch.
	Seen
)

// Facts returns the chance that a reference, or the result of a call, has a value.
type Facts func(node hclsyntax.Expression, value cty.Value) Chance

// nullable are the functions that can return null.
var nullable = []string{"try", "lookup", "one", "element", "tostring", "tonumber", "tobool", "tolist", "toset", "tomap", "sensitive", "nonsensitive", "jsondecode", "yamldecode"}

// Chance returns the chance that a node has a value, which is null, a string, a number or a bool.
func (facts Facts) Chance(node hclsyntax.Expression, value cty.Value) Chance {
	switch n := Unwrap(node).(type) {
	case nil:
		return Unknown
	case *hclsyntax.ConditionalExpr:
		return max(facts.Chance(n.TrueResult, value), facts.Chance(n.FalseResult, value))
	case *hclsyntax.TupleConsExpr, *hclsyntax.ObjectConsExpr, *hclsyntax.ForExpr:
		return Never
	}
	if constant, ok := Evaluate(node, nil); ok {
		return ChanceOf(constant, value)
	}
	switch n := Unwrap(node).(type) {
	case *hclsyntax.BinaryOpExpr, *hclsyntax.UnaryOpExpr:
		if value.Type() != cty.Bool {
			return Never // A computed number is not meant as "unset".
		}
	case *hclsyntax.TemplateExpr:
		text, _ := TextOf(value)
		if value.IsNull() || slices.ContainsFunc(literalParts(n), func(part string) bool { return !strings.Contains(text, part) }) {
			return Never
		}
	case *hclsyntax.FunctionCallExpr:
		if value.IsNull() && !slices.Contains(nullable, n.Name) || n.Name == "cidrhost" {
			return Never
		}
		if (n.Name == "try" || n.Name == "lookup") && len(n.Args) > 1 {
			return max(Unknown, facts.Chance(n.Args[len(n.Args)-1], value))
		}
	}
	return facts(Unwrap(node), value)
}

// ChanceOf compares two constants as Terraform does after converting an argument: "0" is 0.
func ChanceOf(constant, value cty.Value) Chance {
	a, isText := TextOf(constant)
	b, wantsText := TextOf(value)
	if constant.IsNull() && value.IsNull() || isText && wantsText && a == b {
		return Seen
	}
	return Never
}

// literalParts returns the literal text of a template.
func literalParts(template *hclsyntax.TemplateExpr) []string {
	var all []string
	for _, part := range template.Parts {
		if literal, ok := part.(*hclsyntax.LiteralValueExpr); ok {
			text, _ := TextOf(literal.Val)
			all = append(all, text)
		}
	}
	return all
}
