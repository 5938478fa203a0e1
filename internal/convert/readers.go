package convert

import (
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"terraform-provider-proxmox/internal/convert/expr"
)

// readers tells where the values of a module's expressions go.
type readers struct {
	parents map[hclsyntax.Expression]hclsyntax.Expression
	// arguments has the expressions that are a whole argument of a top-level block.
	arguments map[hclsyntax.Expression]blockArgument
	// references has the references by their first name, without those in depends_on.
	references map[string][]*hclsyntax.ScopeTraversalExpr
	// lookups has the lookup that a list of interfaces takes part in.
	lookups map[hclsyntax.Expression]lookup
}

type blockArgument struct {
	block *hclsyntax.Block
	name  string
}

func (m *module) readers() *readers {
	if m.knownReaders != nil {
		return m.knownReaders
	}
	m.knownReaders = &readers{
		parents: map[hclsyntax.Expression]hclsyntax.Expression{}, arguments: map[hclsyntax.Expression]blockArgument{},
		references: map[string][]*hclsyntax.ScopeTraversalExpr{}, lookups: map[hclsyntax.Expression]lookup{},
	}
	for f, block := range m.blocks {
		for name, attribute := range block.Body.Attributes {
			m.knownReaders.arguments[attribute.Expr] = blockArgument{block, name}
		}
		visitAttributes(block.Body, "", func(_ string, attribute *hclsyntax.Attribute) {
			if attribute.Name != "depends_on" || block.Type == "locals" {
				m.knownReaders.add(f, attribute.Expr)
			}
		})
	}
	return m.knownReaders
}

func (r *readers) add(f *file, node hclsyntax.Expression) {
	if reference, ok := node.(*hclsyntax.ScopeTraversalExpr); ok {
		r.references[rootOf(node)] = append(r.references[rootOf(node)], reference)
	}
	found := f.lookupIn(node)
	for _, list := range found.lists {
		r.lookups[list] = found
	}
	for _, child := range expr.Children(node) {
		r.parents[child] = node
		r.add(f, child)
	}
}

// mayHaveUnseenReader reports whether a file that is not converted may use a reference, such as "local.a".
func (c *config) mayHaveUnseenReader(reference string) bool {
	return c.hasUnreadFiles || slices.ContainsFunc(c.modules, func(m *module) bool {
		return slices.ContainsFunc(m.tests, func(test testFile) bool { return strings.Contains(test.text, reference) })
	})
}
