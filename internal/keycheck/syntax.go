package keycheck

import (
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

// localName is the provider's usual local name, and the prefix of its types.
const localName = "proxmox"

// typeOf returns a block's key in a Schema.
func typeOf(block *hclsyntax.Block) string {
	if block.Type == "provider" {
		return "provider." + localName
	}
	return block.Type + "." + nameOf(block).first
}

// providerOf returns the local name of a block's provider, or "" if it has none.
func providerOf(block *hclsyntax.Block) string {
	switch block.Type {
	case "provider":
		return nameOf(block).first
	case "resource", "data", "ephemeral", "action":
	default:
		return ""
	}
	given := argument(block, "provider")
	if given == nil {
		name, _, _ := strings.Cut(nameOf(block).first, "_")
		return name
	}
	if references := given.Variables(); len(references) > 0 {
		return references[0].RootName()
	}
	quoted, _ := textOf(given)
	name, _, _ := strings.Cut(quoted, ".")
	return name
}

// argument returns the expression of a block's argument, or nil.
func argument(block *hclsyntax.Block, name string) hclsyntax.Expression {
	if attribute := block.Body.Attributes[name]; attribute != nil {
		return attribute.Expr
	}
	return nil
}

func isRepeated(block *hclsyntax.Block) bool {
	return argument(block, "count") != nil || argument(block, "for_each") != nil
}

// entryOf returns the expression of an object's entry, or nil.
func entryOf(node hclsyntax.Expression, key string) hclsyntax.Expression {
	if object, ok := node.(*hclsyntax.ObjectConsExpr); ok {
		for _, entry := range object.Items {
			if name, _ := textOf(entry.KeyExpr); name == key {
				return entry.ValueExpr
			}
		}
	}
	return nil
}

// textOf returns a quoted text or an object's key. It evaluates nothing, since that has no limit.
func textOf(node hclsyntax.Expression) (text string, literal bool) {
	switch n := unwrap(node).(type) {
	case *hclsyntax.ObjectConsKeyExpr:
		if word := hcl.ExprAsKeyword(n.Wrapped); word != "" && !n.ForceNonLiteral {
			return word, true
		}
		return textOf(n.Wrapped)
	case *hclsyntax.TemplateExpr:
		if n.IsStringLiteral() {
			return textOf(n.Parts[0])
		}
	case *hclsyntax.LiteralValueExpr:
		if n.Val.Type() == cty.String {
			return n.Val.AsString(), true
		}
	}
	return "", false
}

// stepName returns the name that a step of a reference selects, or "" for a position.
func stepName(step hcl.Traverser) string {
	switch s := step.(type) {
	case hcl.TraverseRoot:
		return s.Name
	case hcl.TraverseAttr:
		return s.Name
	case hcl.TraverseIndex:
		if s.Key.Type() == cty.String {
			return s.Key.AsString()
		}
	}
	return ""
}

func unwrap(node hclsyntax.Expression) hclsyntax.Expression {
	for {
		switch outer := node.(type) {
		case *hclsyntax.ParenthesesExpr:
			node = outer.Expression
		case *hclsyntax.TemplateWrapExpr:
			node = outer.Wrapped
		default:
			return node
		}
	}
}

func isNull(node hclsyntax.Expression) bool {
	literal, ok := unwrap(node).(*hclsyntax.LiteralValueExpr)
	return ok && literal.Val.IsNull()
}

// mentions reports whether an expression uses a name.
func mentions(node hclsyntax.Expression, name string) bool {
	return slices.ContainsFunc(node.Variables(), func(variable hcl.Traversal) bool { return variable.RootName() == name })
}

// callOf returns an expression as a call of one of some functions, with at least one argument, or nil.
func callOf(node hclsyntax.Expression, names ...string) *hclsyntax.FunctionCallExpr {
	if call, ok := unwrap(node).(*hclsyntax.FunctionCallExpr); ok && len(call.Args) > 0 && slices.Contains(names, call.Name) {
		return call
	}
	return nil
}
