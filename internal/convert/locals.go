package convert

import (
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"terraform-provider-proxmox/internal/convert/expr"
)

// namedExpr is an expression of the old configuration with the name of its argument.
type namedExpr struct {
	name string
	text expr.Expr
}

// minLocal is the length from which a repeated expression is worth a name.
const minLocal = 36

// offer records an expression that gets a local if the conversion repeats it. A local is always
// evaluated, so one that may fail stays where it is unless it was always evaluated there too.
func (t translation) offer(name string, text expr.Expr) {
	if t.owner == nil || len(text) < minLocal || strings.Contains(string(text), "<<") {
		return
	}
	node := text.Parse()
	if node == nil || referenceText(node) != "" || slices.ContainsFunc(t.arguments, func(each namedExpr) bool { return each.text == text }) {
		return
	}
	if slices.ContainsFunc(node.Variables(), func(v hcl.Traversal) bool { return !slices.Contains([]string{"var", "local", "path"}, v.RootName()) }) {
		return
	}
	if !t.optional && !t.owner.repeats() || cannotFail(node) {
		t.arguments = append(t.arguments, namedExpr{name, text})
	}
}

// cannotFail reports whether an expression only selects among constants, variables and locals.
func cannotFail(node hclsyntax.Expression) bool {
	switch n := node.(type) {
	case *hclsyntax.ScopeTraversalExpr:
		return len(n.Traversal) == 2
	case *hclsyntax.TemplateExpr:
		return n.IsStringLiteral()
	case *hclsyntax.BinaryOpExpr:
		if n.Op != hclsyntax.OpEqual && n.Op != hclsyntax.OpNotEqual {
			return false
		}
	case *hclsyntax.ConditionalExpr:
		if _, compares := expr.Unwrap(n.Condition).(*hclsyntax.BinaryOpExpr); !compares {
			return false
		}
	case *hclsyntax.LiteralValueExpr, *hclsyntax.ParenthesesExpr, *hclsyntax.TupleConsExpr, *hclsyntax.ObjectConsExpr, *hclsyntax.ObjectConsKeyExpr:
	default:
		return false
	}
	return !slices.ContainsFunc(expr.Children(node), func(child hclsyntax.Expression) bool { return !cannotFail(child) })
}

// nameRepeated moves the expressions that occur more often in the new blocks than in the old one
// into a locals block before them.
func (s scope) nameRepeated(res *resource, text string, candidates []namedExpr) string {
	original := s.file.source(res.block.Range())
	slices.SortStableFunc(candidates, func(a, b namedExpr) int { return len(b.text) - len(a.text) })
	var locals []string
	for _, each := range candidates {
		allowed := max(strings.Count(original, string(each.text)), 1)
		if strings.Count(text, string(each.text)) <= allowed {
			continue
		}
		places := placesOf(text, each.text)
		if len(places) <= allowed {
			continue
		}
		if res.localNames == nil {
			res.localNames = map[string]string{}
		}
		if res.localNames[string(each.text)] == "" {
			res.localNames[string(each.text)] = s.module.freeName("local", res.name+"_"+each.name)
		}
		name := res.localNames[string(each.text)]
		var edits []edit
		for _, at := range places {
			edits = append(edits, replace(at, "local."+name))
		}
		text, locals = (&file{text: text}).apply(0, len(text), edits), append(locals, name+" = "+string(each.text))
	}
	if len(locals) == 0 {
		return text
	}
	return renderBlock("locals", strings.Join(locals, "\n")) + "\n\n" + text
}

// placesOf returns where the arguments of blocks have an expression, with its parentheses.
func placesOf(text string, wanted expr.Expr) []hcl.Range {
	body, err := parse("", text+"\n")
	if err != nil {
		return nil
	}
	var places []hcl.Range
	var visit func(node hclsyntax.Expression)
	visit = func(node hclsyntax.Expression) {
		if _, isKey := node.(*hclsyntax.ObjectConsKeyExpr); isKey {
			return
		}
		at := node.Range()
		if source := expr.Expr(text[at.Start.Byte:at.End.Byte]); source == wanted || source == "("+wanted+")" {
			places = append(places, at)
			return
		}
		for _, child := range expr.Children(node) {
			visit(child)
		}
	}
	for _, block := range body.Blocks {
		for _, attribute := range block.Body.Attributes {
			visit(attribute.Expr)
		}
	}
	return places
}
