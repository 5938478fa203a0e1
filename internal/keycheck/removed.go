package keycheck

import (
	"slices"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

// MayForget reports whether a removed block may take a resource of one of the types out of the state
// without destroying it. A block that names a whole module may do so for any type.
func (c *Config) MayForget(types ...string) bool {
	for _, m := range c.modules {
		for _, block := range m.blocks {
			from := argument(block, "from")
			if block.Type != "removed" || from == nil || slices.ContainsFunc(block.Body.Blocks, destroys) {
				continue
			}
			steps, _ := hcl.AbsTraversalForExpr(from) // The CLI rejects what is no address.
			if len(steps) < 2 {
				continue
			}
			if typ := stepName(steps[len(steps)-2]); typ == "module" || slices.Contains(types, typ) {
				return true
			}
		}
	}
	return false
}

// UsesCreateFirst reports whether any resource may have create_before_destroy, which also applies to all that
// it depends on.
func (c *Config) UsesCreateFirst() bool { return c.createsFirst }

// destroys reports whether a block is lifecycle { destroy = true }.
func destroys(block *hclsyntax.Block) bool {
	value, isLiteral := argument(block, "destroy").(*hclsyntax.LiteralValueExpr)
	return block.Type == "lifecycle" && isLiteral && value.Val.RawEquals(cty.True)
}
