package convert

import (
	"slices"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"terraform-provider-proxmox/internal/convert/expr"
)

// A snippet's id was never sensitive, but its text may be, and then so is whatever is computed from
// it. The CLI rejects that in a for_each, and in an output of the root module.

// hasSensitiveText reports whether a snippet becomes a text that may be sensitive.
func (r *resource) hasSensitiveText() bool {
	if r == nil || !r.converts() {
		return false
	}
	text, _ := r.textSource()
	return r.module.mayBeSensitive(text, r.block.Body)
}

// mayBeSensitive reports whether an expression in a block, which may be nil, is not known to be free of
// sensitive values.
func (m *module) mayBeSensitive(node hclsyntax.Expression, body *hclsyntax.Body) bool {
	if found, known := m.sensitive[node]; known {
		return found
	}
	if m.sensitive == nil {
		m.sensitive = map[hclsyntax.Expression]bool{}
	}
	m.sensitive[node] = true // For a cycle.
	m.sensitive[node] = callsSensitive(node) || slices.ContainsFunc(node.Variables(), func(reference hcl.Traversal) bool { return m.mayReadSensitive(reference, body) })
	return m.sensitive[node]
}

func callsSensitive(node hclsyntax.Expression) bool {
	call, isCall := node.(*hclsyntax.FunctionCallExpr)
	return isCall && call.Name == "sensitive" || slices.ContainsFunc(expr.Children(node), callsSensitive)
}

func (m *module) mayReadSensitive(reference hcl.Traversal, body *hclsyntax.Body) bool {
	steps := stepsOf(reference[1:])
	if len(steps) == 0 {
		return true
	}
	switch name := steps[0].name; reference.RootName() {
	case "path", "terraform", "count":
		return false
	case "each":
		_, repeat := repetitionOf(body)
		return name != "key" && repeat != nil && m.mayBeSensitive(repeat.Expr, nil)
	case "local":
		return m.locals[name].node == nil || m.mayBeSensitive(m.locals[name].node, nil)
	case "var":
		for _, caller := range m.callers {
			if given := caller.block.Body.Attributes[name]; given != nil && caller.parent.mayBeSensitive(given.Expr, caller.block.Body) {
				return true
			}
		}
		return m.variables[name].node != nil && constantText(m.variables[name].node.Body, "sensitive") == "true"
	}
	return true
}

// recordComparison records what a comparison with null or "" tests.
func (m *module) recordComparison(node *hclsyntax.BinaryOpExpr, tested cargo) {
	if m.comparisons == nil {
		m.comparisons = map[*hclsyntax.BinaryOpExpr]cargo{}
	}
	m.comparisons[node] = tested
}

// comparesSensitiveText reports whether a comparison tested an id, and now tests a text that may be sensitive.
func (m *module) comparesSensitiveText(node *hclsyntax.BinaryOpExpr) bool {
	return slices.ContainsFunc(m.comparisons[node], func(each carried) bool { return each.snippet.hasSensitiveText() })
}

// sensitiveAsAWhole is for the result of a function that is sensitive as a whole if a part of it is.
func (c cargo) sensitiveAsAWhole(function string) cargo {
	for _, each := range c {
		if len(each.path) > 0 && each.snippet.hasSensitiveText() {
			each.snippet.staySnippet("its text may be sensitive, and " + function + " would make the whole collection sensitive")
		}
	}
	return c
}
