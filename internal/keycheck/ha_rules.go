package keycheck

import (
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

// StrictRule is a proxmox_ha_rule that may confine guests to nodes, as far as its text shows.
type StrictRule struct {
	// Name is "" unless it is literal.
	Name string
	// IsComplete is set unless an expression decides on further nodes, or on the affinity.
	IsComplete bool
	// Nodes are those that are literal. Avoids is set if it is negative.
	Nodes  []string
	Avoids bool

	module *module
	guests hclsyntax.Expression
}

// StrictRules returns the node rules that may be strict and enabled.
func (c *Config) StrictRules() []StrictRule {
	var rules []StrictRule
	hasTies := false
	for _, m := range c.modules {
		for _, block := range m.blocks {
			if typeOf(block) != "resource.proxmox_ha_rule" || isFalse(argument(block, "enabled")) {
				continue
			}
			nodes, strict := argument(block, "nodes"), argument(block, "strict")
			affinity, isLiteral := textOf(argument(block, "affinity"))
			hasTies = hasTies || nodes == nil && affinity != "negative"
			if nodes == nil || strict == nil || isNull(strict) || isFalse(strict) {
				continue
			}
			rule := StrictRule{Avoids: affinity == "negative", module: m, guests: argument(block, "guests")}
			if name, isWritten := textOf(argument(block, "name")); isWritten {
				rule.Name = name
			}
			if isLiteral || argument(block, "affinity") == nil {
				rule.Nodes, rule.IsComplete = literalKeys(nodes)
			}
			rules = append(rules, rule)
		}
	}
	if hasTies { // A node rule also applies to the guests that are tied to its own.
		for i := range rules {
			rules[i].guests = nil
		}
	}
	return rules
}

func isFalse(node hclsyntax.Expression) bool {
	literal, ok := unwrap(node).(*hclsyntax.LiteralValueExpr)
	return ok && literal.Val.RawEquals(cty.False)
}

// literalKeys returns the literal keys of an object, and whether it has no others.
func literalKeys(node hclsyntax.Expression) (keys []string, isComplete bool) {
	object, ok := unwrap(node).(*hclsyntax.ObjectConsExpr)
	if !ok {
		return nil, false
	}
	for _, entry := range object.Items {
		if key, isLiteral := textOf(entry.KeyExpr); isLiteral {
			keys = append(keys, key)
		}
	}
	return keys, len(keys) == len(object.Items)
}

// MayApplyTo reports whether a guest may be one of the rule's. The CLI does not tell a provider which
// resource it plans, so the guest is recognized by its name, which is "" if it is unknown.
func (r StrictRule) MayApplyTo(name string, vmid int) bool {
	if r.guests == nil {
		return true
	}
	entries := []hclsyntax.Expression{r.guests}
	if list, ok := unwrap(r.guests).(*hclsyntax.TupleConsExpr); ok {
		entries = list.Exprs
	}
	return slices.ContainsFunc(entries, func(entry hclsyntax.Expression) bool {
		if literal, ok := entry.(*hclsyntax.LiteralValueExpr); ok && literal.Val.Type() == cty.Number {
			return literal.Val.RawEquals(cty.NumberIntVal(int64(vmid)))
		}
		references := entry.Variables()
		return len(references) == 0 || slices.ContainsFunc(references, func(reference hcl.Traversal) bool { return r.mayReferTo(reference, name) })
	})
}

// nameArguments has the argument that names each type of guest.
var nameArguments = map[string]string{"proxmox_vm": "name", "proxmox_container": "hostname"}

// mayReferTo reports false if a reference is to a guest whose name is written differently.
func (r StrictRule) mayReferTo(reference hcl.Traversal, name string) bool {
	kind := reference.RootName()
	if nameArguments[kind] == "" || len(reference) < 2 || name == "" {
		return true
	}
	block := r.module.named[blockName{"resource", kind, stepName(reference[1])}]
	if block == nil {
		return true
	}
	return mayBe(argument(block, nameArguments[kind]), name)
}

// mayBe reports false if the literal parts of an expression, which may be nil, rule a text out.
func mayBe(written hclsyntax.Expression, text string) bool {
	if whole, isLiteral := textOf(written); isLiteral {
		return whole == text
	}
	template, ok := written.(*hclsyntax.TemplateExpr)
	return !ok || !slices.ContainsFunc(template.Parts, func(part hclsyntax.Expression) bool {
		literal, _ := textOf(part)
		return !strings.Contains(text, literal)
	})
}
