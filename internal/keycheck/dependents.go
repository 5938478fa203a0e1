package keycheck

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

// resources returns a module's resource blocks of one type.
func (m *module) resources(resourceType string) []*hclsyntax.Block {
	return slices.DeleteFunc(slices.Clone(m.blocks), func(block *hclsyntax.Block) bool { return typeOf(block) != "resource."+resourceType })
}

// candidates returns a module's resource blocks of one type whose arguments may be the given texts. "" stands for any value.
func (m *module) candidates(resourceType string, arguments map[string]string) []*hclsyntax.Block {
	return slices.DeleteFunc(m.resources(resourceType), func(block *hclsyntax.Block) bool {
		for name, text := range arguments {
			if text != "" && !mayBe(argument(block, name), text) {
				return true
			}
		}
		return false
	})
}

// MayReferTo reports whether a module has a dependent that refers to a resource, where the arguments of each may be the given texts.
func (c *Config) MayReferTo(dependentType string, dependent map[string]string, resourceType string, arguments map[string]string) bool {
	for _, m := range c.modules {
		dependents := m.candidates(dependentType, dependent)
		for _, resource := range m.candidates(resourceType, arguments) {
			if slices.ContainsFunc(dependents, func(block *hclsyntax.Block) bool { return refersTo(block, resource) }) {
				return true
			}
		}
	}
	return false
}

// MaySet reports whether a resource whose arguments may be the given texts has another argument, be it in a nested block.
func (c *Config) MaySet(resourceType string, arguments map[string]string, name string) bool {
	sets := func(block *hclsyntax.Block) bool { return argument(block, name) != nil }
	return slices.ContainsFunc(c.modules, func(m *module) bool {
		return slices.ContainsFunc(m.candidates(resourceType, arguments), func(block *hclsyntax.Block) bool { return sets(block) || slices.ContainsFunc(block.Body.Blocks, sets) })
	})
}

// HasDependent reports whether a resource certainly refers to a guest in the argument named by reference.
// The guest is recognized by its name, so every block that may have that name must have such a dependent.
// The dependent's arguments must be the given texts, where "" stands for an omitted argument and "*" for any value.
func (c *Config) HasDependent(guestType, guestName, dependentType, reference string, arguments map[string]string) bool {
	isFound := false
	for _, m := range c.modules {
		for _, guest := range m.resources(guestType) {
			if guestName != "" && !mayBe(argument(guest, nameArguments[guestType]), guestName) {
				continue
			}
			isFound = slices.ContainsFunc(m.resources(dependentType), func(dependent *hclsyntax.Block) bool {
				return follows(dependent, guest, reference) && m.hasArguments(dependent, arguments)
			})
			if !isFound {
				return false
			}
		}
	}
	return isFound
}

// follows reports whether a block's argument refers to every instance of a guest, with the same provider.
func follows(dependent, guest *hclsyntax.Block, reference string) bool {
	value, instances := argument(dependent, reference), repetitionOf(dependent)
	if value == nil || formOf(argument(dependent, "provider")) != formOf(argument(guest, "provider")) {
		return false
	}
	isWhole := func(steps hcl.Traversal) bool {
		return isReferenceTo(steps, guest) && (len(steps) == 2 || !isRepeated(guest))
	}
	if all, isReference := instances.(*hclsyntax.ScopeTraversalExpr); isReference && isWhole(all.Traversal) {
		return mentions(value, "each")
	}
	return (instances == nil || formOf(instances) == formOf(repetitionOf(guest))) && slices.ContainsFunc(value.Variables(), isWhole)
}

// repetitionOf returns a block's count or for_each, or nil.
func repetitionOf(block *hclsyntax.Block) hclsyntax.Expression {
	if count := argument(block, "count"); count != nil {
		return count
	}
	return argument(block, "for_each")
}

func isReferenceTo(steps hcl.Traversal, resource *hclsyntax.Block) bool {
	return len(steps) >= 2 && nameOf(resource) == blockName{"resource", steps.RootName(), stepName(steps[1])}
}

// formOf returns a text that is the same for expressions that are written alike, and "" for nil.
func formOf(node hclsyntax.Expression) string {
	if node == nil {
		return ""
	}
	var form strings.Builder
	_ = hclsyntax.VisitAll(node, func(part hclsyntax.Node) hcl.Diagnostics {
		fmt.Fprintf(&form, "%T ", part)
		switch part := part.(type) {
		case *hclsyntax.LiteralValueExpr:
			form.WriteString(part.Val.GoString())
		case *hclsyntax.ScopeTraversalExpr:
			for _, step := range part.Traversal {
				form.WriteString(stepName(step) + ".")
			}
		}
		return nil
	})
	return form.String()
}

func (m *module) hasArguments(block *hclsyntax.Block, arguments map[string]string) bool {
	for name, want := range arguments {
		written := argument(block, name)
		if (written == nil) != (want == "") {
			return false
		}
		if text, isKnown := m.resolve(written, maxResolved); want != "" && want != "*" && (!isKnown || text != want) {
			return false
		}
	}
	return true
}

// maxResolved is how many templates and references [module.resolve] follows in a row.
const maxResolved = 3

// resolve returns a text that consists of literals, and of references to locals and arguments that do.
func (m *module) resolve(node hclsyntax.Expression, depth int) (text string, isKnown bool) {
	if text, isLiteral := textOf(node); isLiteral || depth == 0 {
		return text, isLiteral
	}
	switch n := unwrap(node).(type) {
	case *hclsyntax.TemplateExpr:
		for _, part := range n.Parts {
			more, isKnown := m.resolve(part, depth-1)
			if text += more; !isKnown || len(text) > maxResolvedBytes {
				return "", false
			}
		}
		return text, true
	case *hclsyntax.ScopeTraversalExpr:
		steps := n.Traversal
		if len(steps) == 2 && steps.RootName() == "local" {
			return m.resolve(m.locals[stepName(steps[1])], depth-1)
		}
		if len(steps) != 3 {
			break
		}
		if block := m.named[blockName{"resource", steps.RootName(), stepName(steps[1])}]; block != nil {
			return m.resolve(argument(block, stepName(steps[2])), depth-1)
		}
	}
	return "", false
}

// maxResolvedBytes exceeds every name in Proxmox VE.
const maxResolvedBytes = 256

// MayCreateFirst reports whether a resource whose arguments may be the given texts has create_before_destroy.
// The CLI also sets that for everything that such a resource depends on, which is followed within a module.
func (c *Config) MayCreateFirst(resourceType string, arguments map[string]string) bool {
	for _, m := range c.modules {
		if m.anyCreatesFirst(m.candidates(resourceType, arguments)...) {
			return true
		}
	}
	return false
}

// Succeeds tells whether a new guest replaces an old one under another key or address, with create_before_destroy. It may if such
// a resource can have both names, and must if all that can have the new name create first. newName is "" if it is unknown.
func (c *Config) Succeeds(guestType, oldName, newName string) (may, must bool) {
	must = true
	for _, m := range c.modules {
		for _, block := range m.candidates(guestType, map[string]string{nameArguments[guestType]: newName}) {
			name := argument(block, nameArguments[guestType])
			if _, isLiteral := textOf(name); isLiteral && newName == "" {
				continue
			}
			isFirst := m.anyCreatesFirst(block)
			must = must && isFirst
			may = may || isFirst && mayBe(name, oldName) && (oldName == newName || argument(block, "count") == nil)
		}
	}
	return may, may && must
}

func (m *module) anyCreatesFirst(reached ...*hclsyntax.Block) bool {
	for i := 0; i < len(reached); i++ {
		if slices.ContainsFunc(reached[i].Body.Blocks, createsFirst) {
			return true
		}
		for _, block := range m.blocks {
			if block.Type == "resource" && !slices.Contains(reached, block) && refersTo(block, reached[i]) {
				reached = append(reached, block)
			}
		}
	}
	return false
}

// createsFirst reports whether a block is lifecycle { create_before_destroy = true }.
func createsFirst(block *hclsyntax.Block) bool {
	value := argument(block, "create_before_destroy")
	return block.Type == "lifecycle" && value != nil && !isFalse(value)
}

func refersTo(block, resource *hclsyntax.Block) bool {
	for _, attribute := range block.Body.Attributes {
		if slices.ContainsFunc(attribute.Expr.Variables(), func(steps hcl.Traversal) bool { return isReferenceTo(steps, resource) }) {
			return true
		}
	}
	return false
}

// TakesOver reports whether an import or moved block leads to a resource of a type.
func (c *Config) TakesOver(resourceType string) bool {
	for _, m := range c.modules {
		for _, block := range m.blocks {
			to := argument(block, "to")
			if block.Type != "import" && block.Type != "moved" || to == nil {
				continue
			}
			for _, steps := range to.Variables() {
				if slices.ContainsFunc(steps, func(step hcl.Traverser) bool { return stepName(step) == resourceType }) {
					return true
				}
			}
		}
	}
	return false
}

// nameArguments has the argument that names each type of guest.
var nameArguments = map[string]string{"proxmox_vm": "name", "proxmox_template": "name", "proxmox_container": "hostname"}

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

func isFalse(node hclsyntax.Expression) bool {
	literal, ok := unwrap(node).(*hclsyntax.LiteralValueExpr)
	return ok && literal.Val.RawEquals(cty.False)
}
