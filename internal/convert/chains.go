package convert

import (
	"fmt"
	"maps"
	"slices"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"terraform-provider-proxmox/internal/keycheck/hclinput"
)

// link is an expression that gives a local, a variable or an output its value.
type link struct {
	module *module
	node   hclsyntax.Expression
}

// chains has the length of the longest chain of references that starts at each link.
type chains map[link]int

// checkChains refuses a value that passes through more than [hclinput.MaxNesting] locals, variables and outputs.
func (c *config) checkChains() error {
	lengths := chains{}
	for _, m := range c.modules {
		for _, block := range m.blocks {
			for _, attribute := range attributesOf(block.Body) {
				isLink := block.Type == "locals" || block.Type == "module" || block.Type == "output"
				if at := attribute.SrcRange; isLink && lengths.of(link{m, attribute.Expr}, 1) > hclinput.MaxNesting {
					return fmt.Errorf("%s:%d: the value passes through more than %d locals, variables and outputs: shorten the chain",
						at.Filename, at.Start.Line, hclinput.MaxNesting)
				}
			}
		}
	}
	return nil
}

// of returns the length of the chain from a link. At a depth beyond the limit it stops counting.
func (lengths chains) of(from link, depth int) int {
	if length, known := lengths[from]; known {
		return length
	}
	if depth > hclinput.MaxNesting {
		return 1
	}
	lengths[from] = 0 // For a cycle.
	longest := 0
	referencesIn(from.node, func(_ hcl.Range, root string, steps []step) {
		for _, next := range from.module.linksOf(root, steps) {
			longest = max(longest, lengths.of(next, depth+1))
		}
	})
	lengths[from] = longest + 1
	return longest + 1
}

// linksOf returns the links that a reference names.
func (m *module) linksOf(root string, steps []step) []link {
	var all []link
	switch {
	case len(steps) == 0:
	case root == "local" && m.locals[steps[0].name].node != nil:
		all = append(all, link{m, m.locals[steps[0].name].node})
	case root == "var":
		for _, caller := range m.callers {
			if given := caller.block.Body.Attributes[steps[0].name]; given != nil {
				all = append(all, link{caller.parent, given.Expr})
			}
		}
	case root == "module":
		child, selected, _ := m.outputOf(steps)
		if child == nil {
			break
		}
		for _, name := range slices.Sorted(maps.Keys(child.outputs)) {
			if selected == "" || selected == name {
				all = append(all, link{child, child.outputs[name].node.Body.Attributes["value"].Expr})
			}
		}
	}
	return all
}
