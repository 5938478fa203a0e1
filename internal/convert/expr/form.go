package expr

import (
	"cmp"
	"regexp"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/ext/tryfunc"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"
	"github.com/zclconf/go-cty/cty/function/stdlib"
)

// Form is an expression with placeholders: `$` for the value at hand, and `$name` for others.
type Form string

var placeholder = regexp.MustCompile(`\$\{|\$[a-z0-9_]*`)

// prefix turns a placeholder into a variable.
const prefix = "arg_"

// Functions are those of Terraform's functions that are computed when their arguments are constant.
var Functions = map[string]function.Function{
	"can": tryfunc.CanFunc, "try": tryfunc.TryFunc, "basename": basename, "compact": stdlib.CompactFunc, "concat": stdlib.ConcatFunc,
	"contains": stdlib.ContainsFunc, "join": stdlib.JoinFunc, "length": stdlib.LengthFunc, "lookup": stdlib.LookupFunc, "lower": stdlib.LowerFunc,
	"merge": stdlib.MergeFunc, "regex": stdlib.RegexFunc, "regexall": stdlib.RegexAllFunc, "replace": stdlib.ReplaceFunc, "split": stdlib.SplitFunc,
	"substr": stdlib.SubstrFunc, "tonumber": stdlib.MakeToFunc(cty.Number), "tostring": stdlib.MakeToFunc(cty.String),
	"toset": stdlib.MakeToFunc(cty.Set(cty.DynamicPseudoType)), "trimprefix": stdlib.TrimPrefixFunc, "trimsuffix": stdlib.TrimSuffixFunc,
	"upper": stdlib.UpperFunc,
}

var basename = function.New(&function.Spec{
	Params: []function.Parameter{{Type: cty.String}},
	Type:   function.StaticReturnType(cty.String),
	Impl: func(arguments []cty.Value, _ cty.Type) (cty.Value, error) {
		path := arguments[0].AsString()
		return cty.StringVal(path[strings.LastIndexByte(path, '/')+1:]), nil
	},
})

// Names returns the names of the placeholders, without `$` itself.
func (form Form) Names() []string {
	var names []string
	for _, found := range placeholder.FindAllString(string(form), -1) {
		if found != "$" && found != "${" {
			names = append(names, found[1:])
		}
	}
	return names
}

// Fill replaces the placeholders, computes what is constant, and removes comparisons that the
// facts rule out. The name of `$` is "". It panics if the form itself is invalid.
func (form Form) Fill(facts Facts, argument func(name string) Expr) Expr {
	f := filling{facts: facts, arguments: map[string]Expr{}, ctx: &hcl.EvalContext{Functions: Functions, Variables: map[string]cty.Value{}}}
	f.source = placeholder.ReplaceAllStringFunc(string(form), func(found string) string {
		if found == "${" {
			return found
		}
		name := prefix + found[1:]
		if _, done := f.arguments[name]; !done {
			f.arguments[name] = cmp.Or(argument(found[1:]), Null)
			if value, constant := f.arguments[name].Const(); constant {
				f.ctx.Variables[name] = value
			}
		}
		return name
	})
	node := Expr(f.source).Parse()
	if node == nil {
		panic("invalid form: " + form)
	}
	return f.fill(node)
}

type filling struct {
	source    string
	facts     Facts
	arguments map[string]Expr
	ctx       *hcl.EvalContext
}

func (f filling) fill(node hclsyntax.Expression) Expr {
	switch n := node.(type) {
	case *hclsyntax.ScopeTraversalExpr:
		argument, ok := f.arguments[n.Traversal.RootName()]
		if ok && len(n.Traversal) == 1 {
			return argument
		}
		if _, constant := Evaluate(node, f.ctx); ok && !constant {
			return argument.Operand() + Expr(f.source[n.Traversal[1].SourceRange().Start.Byte:n.Range().End.Byte])
		}
	case *hclsyntax.ParenthesesExpr:
		return f.fill(n.Expression)
	case *hclsyntax.ConditionalExpr:
		return If(f.fill(n.Condition), f.fill(n.TrueResult), f.fill(n.FalseResult))
	case *hclsyntax.ObjectConsExpr:
		var items []Expr
		for _, item := range n.Items {
			if value := f.fill(item.ValueExpr); !value.IsNull() {
				items = append(items, Cut(f.source, item.KeyExpr)+" = "+value.withoutHeredoc())
			}
		}
		if inline := object(items); !strings.Contains(string(inline), "\n") {
			return inline
		}
		return "{\n" + Join(items, "\n") + "\n}"
	}
	if value, constant := Evaluate(node, f.ctx); constant && !isQuotient(node) {
		return Literal(value)
	}
	switch n := node.(type) {
	case *hclsyntax.BinaryOpExpr:
		if simple := f.simplify(n); simple != "" {
			return simple
		}
	case *hclsyntax.TemplateExpr:
		parts := make([]Expr, len(n.Parts))
		for i, part := range n.Parts {
			parts[i] = f.fill(part)
		}
		return Concat(parts...)
	}
	return f.splice(node)
}

// isQuotient reports whether a node is like 1 / 1024, which reads better than its value.
func isQuotient(node hclsyntax.Expression) bool {
	n, ok := node.(*hclsyntax.BinaryOpExpr)
	return ok && n.Op == hclsyntax.OpDivide && len(n.Variables()) == 0
}

// simplify returns a shorter form of a comparison or logical operation, or "".
func (f filling) simplify(n *hclsyntax.BinaryOpExpr) Expr {
	left, right := f.fill(n.LHS), f.fill(n.RHS)
	switch n.Op {
	case hclsyntax.OpEqual, hclsyntax.OpNotEqual:
		if value, constant := right.Const(); constant && f.facts.Chance(left.Parse(), value) == Never {
			return Literal(cty.BoolVal(n.Op == hclsyntax.OpNotEqual))
		}
	case hclsyntax.OpLogicalOr, hclsyntax.OpLogicalAnd:
		decides, neutral, operator := True, False, Expr(" || ")
		if n.Op == hclsyntax.OpLogicalAnd {
			decides, neutral, operator = False, True, " && "
		}
		switch {
		case left == decides || right == decides:
			return decides
		case left == neutral:
			return right
		case right == neutral:
			return left
		}
		return operand(n.LHS, left) + operator + operand(n.RHS, right)
	}
	return ""
}

// operand returns a filled operand, in parentheses unless the form's own precedence holds.
func operand(node hclsyntax.Expression, filled Expr) Expr {
	if _, own := node.(*hclsyntax.BinaryOpExpr); own {
		return filled.Branch()
	}
	return filled.Operand()
}

// splice returns a node's source with its children filled.
func (f filling) splice(node hclsyntax.Expression) Expr {
	var out strings.Builder
	at := node.Range().Start.Byte
	for _, child := range Children(node) {
		filled := f.fill(child)
		switch node.(type) {
		case *hclsyntax.FunctionCallExpr, *hclsyntax.TupleConsExpr:
		case *hclsyntax.ForExpr:
			filled = filled.Branch()
		default:
			filled = operand(child, filled)
		}
		out.WriteString(f.source[at:child.Range().Start.Byte] + string(filled))
		at = child.Range().End.Byte
	}
	return Expr(out.String() + f.source[at:node.Range().End.Byte])
}

// withoutHeredoc returns e in parentheses if it ends in a heredoc, after which no comma may follow.
func (e Expr) withoutHeredoc() Expr {
	if strings.HasSuffix(string(e), "\n") {
		return "(" + e + ")"
	}
	return e
}

// Show returns the form for a reader, with name in place of `$`.
func (form Form) Show(name string) string {
	return placeholder.ReplaceAllStringFunc(string(form), func(found string) string {
		if found == "${" {
			return found
		}
		return cmp.Or(found[1:], name)
	})
}
