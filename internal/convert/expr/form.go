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

// Functions are the functions of Terraform and of this provider that are computed when their arguments are constant.
var Functions = withProvider(map[string]function.Function{
	"can": tryfunc.CanFunc, "try": tryfunc.TryFunc, "basename": basename, "compact": stdlib.CompactFunc, "concat": stdlib.ConcatFunc,
	"contains": stdlib.ContainsFunc, "join": stdlib.JoinFunc, "length": stdlib.LengthFunc, "lookup": stdlib.LookupFunc, "lower": stdlib.LowerFunc,
	"merge": stdlib.MergeFunc, "regex": stdlib.RegexFunc, "regexall": stdlib.RegexAllFunc, "replace": stdlib.ReplaceFunc, "sort": stdlib.SortFunc,
	"split": stdlib.SplitFunc, "substr": stdlib.SubstrFunc, "tonumber": stdlib.MakeToFunc(cty.Number), "tostring": stdlib.MakeToFunc(cty.String),
	"toset": stdlib.MakeToFunc(cty.Set(cty.DynamicPseudoType)), "trimprefix": stdlib.TrimPrefixFunc, "trimsuffix": stdlib.TrimSuffixFunc,
	"upper": stdlib.UpperFunc,
})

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
		if subject, values := f.guard(n.Condition); subject != "" && subject == f.name(Unwrap(n.FalseResult)) {
			return f.facts.orElse(f.arguments[subject], values, f.fill(n.TrueResult))
		}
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
	if subject, values := f.guard(node); subject != "" {
		return f.facts.isOneOf(f.arguments[subject], values)
	}
	if n, ok := node.(*hclsyntax.BinaryOpExpr); ok {
		if simple := f.simplify(n); simple != "" {
			return simple
		}
	}
	if value, constant := Evaluate(node, f.ctx); constant {
		return Literal(value)
	}
	switch n := node.(type) {
	case *hclsyntax.UnaryOpExpr:
		if n.Op == hclsyntax.OpLogicalNot {
			return Not(f.fill(n.Val))
		}
	case *hclsyntax.FunctionCallExpr:
		if simple := f.call(n); simple != "" {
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

// name returns the variable of the placeholder that a node is, or "".
func (f filling) name(node hclsyntax.Expression) string {
	if n, ok := node.(*hclsyntax.ScopeTraversalExpr); ok && len(n.Traversal) == 1 && f.arguments[n.Traversal.RootName()] != "" {
		return n.Traversal.RootName()
	}
	return ""
}

// guard recognizes `$ == a || $ == b …`, which compares one placeholder with constants.
func (f filling) guard(node hclsyntax.Expression) (subject string, values []cty.Value) {
	n, ok := node.(*hclsyntax.BinaryOpExpr)
	switch {
	case !ok:
	case n.Op == hclsyntax.OpEqual:
		if value, constant := Evaluate(n.RHS, nil); constant {
			return f.name(n.LHS), []cty.Value{value}
		}
	case n.Op == hclsyntax.OpLogicalOr:
		subject, values = f.guard(n.LHS)
		if other, more := f.guard(n.RHS); other == subject {
			return subject, append(values, more...)
		}
	}
	return "", nil
}

// simplify returns a shorter form of a comparison or logical operation, or "".
func (f filling) simplify(n *hclsyntax.BinaryOpExpr) Expr {
	switch n.Op {
	case hclsyntax.OpEqual, hclsyntax.OpNotEqual:
		value, constant := f.fill(n.RHS).Const()
		if !constant {
			return ""
		}
		equal := f.facts.equals(f.fill(n.LHS), value)
		if n.Op == hclsyntax.OpNotEqual {
			return Not(equal)
		}
		return equal
	case hclsyntax.OpLogicalOr:
		return Or(f.fill(n.LHS), f.fill(n.RHS))
	case hclsyntax.OpLogicalAnd:
		return And(f.fill(n.LHS), f.fill(n.RHS))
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
