package expr

import (
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/hashicorp/hcl/v2/hclwrite"
)

const (
	// maxLine is the length above which a line is broken.
	maxLine = 140
	// maxBreaks is the number of levels of an expression that are broken. Each takes a pass over the text.
	maxBreaks = 12
)

// insertion adds text in place of the bytes from start to end.
type insertion struct {
	start, end int
	text       string
}

// Format formats blocks, and breaks their long lines at the outermost expression that allows it.
// The lines in keep, which has them without indentation, stay.
func Format(text string, keep map[string]bool) string {
	for breaks := 0; ; breaks++ {
		text = string(hclwrite.Format([]byte(text)))
		l := layout{text: text, long: map[int]bool{}}
		for i, line := range strings.Split(text, "\n") {
			if len(line) > maxLine && !keep[strings.TrimSpace(line)] {
				l.long[i+1] = true
			}
		}
		if len(l.long) == 0 || breaks == maxBreaks {
			return text
		}
		file, diags := hclsyntax.ParseConfig([]byte(text+"\n"), "", hcl.InitialPos)
		if body, ok := file.Body.(*hclsyntax.Body); ok && !diags.HasErrors() {
			l.body(body)
		}
		if len(l.insertions) == 0 {
			return text
		}
		slices.SortStableFunc(l.insertions, func(a, b insertion) int { return a.start - b.start })
		var out strings.Builder
		at := 0
		for _, each := range l.insertions {
			out.WriteString(text[at:each.start] + each.text)
			at = each.end
		}
		text = out.String() + text[at:]
	}
}

type layout struct {
	text string
	// long has the numbers of the lines that are still to be broken.
	long       map[int]bool
	insertions []insertion
}

func (l *layout) body(body *hclsyntax.Body) {
	for _, attribute := range body.Attributes {
		l.visit(attribute.Expr, false)
	}
	for _, block := range body.Blocks {
		if block.OpenBraceRange.Start.Line != block.CloseBraceRange.Start.Line {
			l.body(block.Body)
		}
	}
}

// visit breaks a node or what is in it. If bracketed is set, the node may have newlines as it is.
func (l *layout) visit(node hclsyntax.Expression, bracketed bool) {
	const worthwhile = 40
	at := node.Range()
	inner := bracketed
	switch n := node.(type) {
	case *hclsyntax.TemplateExpr, *hclsyntax.TemplateWrapExpr, *hclsyntax.ObjectConsKeyExpr, *hclsyntax.SplatExpr:
		return
	case *hclsyntax.ObjectConsExpr:
		inner = false
	case *hclsyntax.ParenthesesExpr, *hclsyntax.FunctionCallExpr, *hclsyntax.TupleConsExpr:
		inner = true
	case *hclsyntax.ForExpr:
		inner = true
		l.breakLoop(n)
	}
	oneLine := at.Start.Line == at.End.Line && at.End.Byte-at.Start.Byte > worthwhile
	if source := l.text[at.Start.Byte:at.End.Byte]; oneLine && l.long[at.Start.Line] && !strings.Contains(source, "/*") && l.breakNode(node, bracketed) {
		delete(l.long, at.Start.Line)
		return
	}
	for _, child := range Children(node) {
		l.visit(child, inner)
	}
}

func (l *layout) insert(start, end int, text string) {
	l.insertions = append(l.insertions, insertion{start, end, text})
}

// between replaces what separates two nodes.
func (l *layout) between(a, b hclsyntax.Expression, text string) {
	l.insert(a.Range().End.Byte, b.Range().Start.Byte, text)
}

// breakLoop puts the value and the condition of a for expression on lines of their own.
func (l *layout) breakLoop(n *hclsyntax.ForExpr) {
	if n.Range().Start.Line == n.Range().End.Line {
		return
	}
	first := n.ValExpr
	if n.KeyExpr != nil {
		first = n.KeyExpr
	}
	gap := func(a, b hclsyntax.Expression) string { return l.text[a.Range().End.Byte:b.Range().Start.Byte] }
	if line := first.Range().Start.Line; l.long[line] && gap(n.CollExpr, first) == " : " {
		l.between(n.CollExpr, first, " :\n")
		delete(l.long, line)
	}
	if line := n.ValExpr.Range().End.Line; n.CondExpr != nil && l.long[line] && strings.Trim(gap(n.ValExpr, n.CondExpr), " ") == "if" {
		l.between(n.ValExpr, n.CondExpr, "\nif ")
		delete(l.long, line)
	}
}

// breakNode spreads a node of one line over several, and reports whether it could.
func (l *layout) breakNode(node hclsyntax.Expression, bracketed bool) bool {
	start, end := node.Range().Start.Byte, node.Range().End.Byte
	switch n := node.(type) {
	case *hclsyntax.ObjectConsExpr:
		var parts []hcl.Range
		for _, item := range n.Items {
			parts = append(parts, hcl.RangeBetween(item.KeyExpr.Range(), item.ValueExpr.Range()))
		}
		return l.list(start+1, end-1, parts, "\n")
	case *hclsyntax.TupleConsExpr:
		return l.list(start+1, end-1, ranges(n.Exprs), ",\n")
	case *hclsyntax.FunctionCallExpr:
		return !n.ExpandFinal && l.list(n.OpenParenRange.End.Byte, end-1, ranges(n.Args), ",\n")
	case *hclsyntax.ForExpr, *hclsyntax.ParenthesesExpr:
		l.insert(start+1, start+1, "\n")
		l.insert(end-1, end-1, "\n")
	case *hclsyntax.ConditionalExpr:
		if object, ok := n.TrueResult.(*hclsyntax.ObjectConsExpr); ok && len(object.Items) > 1 {
			return l.breakNode(object, false)
		}
		if object, ok := n.FalseResult.(*hclsyntax.ObjectConsExpr); ok && len(object.Items) > 1 {
			return l.breakNode(object, false)
		}
		l.enclose(node, bracketed)
		l.between(n.Condition, n.TrueResult, "\n? ")
		l.between(n.TrueResult, n.FalseResult, "\n: ")
	case *hclsyntax.BinaryOpExpr:
		operator := map[*hclsyntax.Operation]string{hclsyntax.OpLogicalOr: " ||\n", hclsyntax.OpLogicalAnd: " &&\n"}[n.Op]
		if operator == "" {
			return false
		}
		l.enclose(node, bracketed)
		l.between(n.LHS, n.RHS, operator)
	default:
		return false
	}
	return true
}

func (l *layout) enclose(node hclsyntax.Expression, bracketed bool) {
	if at := node.Range(); !bracketed {
		l.insert(at.Start.Byte, at.Start.Byte, "(\n")
		l.insert(at.End.Byte, at.End.Byte, "\n)")
	}
}

// list puts each of the parts between two offsets on a line.
func (l *layout) list(start, end int, parts []hcl.Range, separator string) bool {
	if len(parts) == 0 {
		return false
	}
	var text strings.Builder
	text.WriteString("\n")
	for _, part := range parts {
		text.WriteString(l.text[part.Start.Byte:part.End.Byte] + separator)
	}
	l.insert(start, end, text.String())
	return true
}

func ranges(nodes []hclsyntax.Expression) []hcl.Range {
	all := make([]hcl.Range, len(nodes))
	for i, node := range nodes {
		all[i] = node.Range()
	}
	return all
}
