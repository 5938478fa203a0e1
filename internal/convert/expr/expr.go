// Package expr builds HCL expressions as text, and simplifies them where their parts are constant.
package expr

import (
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/hashicorp/hcl/v2/hclwrite"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"
)

// Expr is the source of an expression. The empty string is an omitted argument. A heredoc includes
// the newline after its end marker.
type Expr string

// Constants.
const (
	Null  Expr = "null"
	True  Expr = "true"
	False Expr = "false"
)

// Parse returns the syntax tree, whose ranges index e, or nil if e is omitted or invalid.
func (e Expr) Parse() hclsyntax.Expression {
	node, diags := hclsyntax.ParseExpression([]byte(e), "", hcl.InitialPos)
	if diags.HasErrors() {
		return nil
	}
	return node
}

// Const returns the value of an expression that has no references and calls no function.
func (e Expr) Const() (cty.Value, bool) {
	if e.IsNull() {
		return cty.NullVal(cty.DynamicPseudoType), true
	}
	return Evaluate(e.Parse(), nil)
}

// Text returns the value of a constant string, number or bool as a string.
func (e Expr) Text() (string, bool) {
	value, ok := e.Const()
	if !ok {
		return "", false
	}
	return TextOf(value)
}

// TextOf returns a string, number or bool as a string.
func TextOf(value cty.Value) (string, bool) {
	text, err := convert.Convert(value, cty.String)
	if err != nil || text.IsNull() {
		return "", false
	}
	return text.AsString(), true
}

// Evaluate returns the value of a node if the context is enough to compute it.
func Evaluate(node hclsyntax.Expression, ctx *hcl.EvalContext) (cty.Value, bool) {
	if node == nil || !CanEvaluate(node, ctx) {
		return cty.NilVal, false
	}
	value, diags := node.Value(ctx)
	return value, !diags.HasErrors() && value.IsWhollyKnown()
}

// maxRepeats limits the for expressions and the calls of try and can that enclose one another in
// what is evaluated. Each evaluates its content several times.
const maxRepeats = 4

// CanEvaluate reports whether a context, which may be nil, has all names that a node refers to, and
// the node's value can be computed quickly.
func CanEvaluate(node hclsyntax.Expression, ctx *hcl.EvalContext) bool {
	return canEvaluate(node, ctx, nil, maxRepeats)
}

func canEvaluate(node hclsyntax.Expression, ctx *hcl.EvalContext, bound []string, repeats int) bool {
	children := Children(node)
	switch n := node.(type) {
	case *hclsyntax.ScopeTraversalExpr:
		known := false
		if ctx != nil {
			_, known = ctx.Variables[n.Traversal.RootName()]
		}
		return known || slices.Contains(bound, n.Traversal.RootName())
	case *hclsyntax.ForExpr:
		if repeats--; repeats < 0 || !canEvaluate(n.CollExpr, ctx, bound, repeats) {
			return false
		}
		children, bound = children[1:], append(slices.Clip(bound), n.KeyVar, n.ValVar)
	case *hclsyntax.FunctionCallExpr:
		if n.Name == "try" || n.Name == "can" {
			repeats--
		}
	}
	return repeats >= 0 && !slices.ContainsFunc(children, func(child hclsyntax.Expression) bool { return !canEvaluate(child, ctx, bound, repeats) })
}

// IsNull reports whether e is omitted or the literal null.
func (e Expr) IsNull() bool { return e == "" || e == Null }

// Operand returns e in parentheses, unless it can be used beside an operator as it is.
func (e Expr) Operand() Expr {
	switch e.Parse().(type) {
	case *hclsyntax.BinaryOpExpr, *hclsyntax.UnaryOpExpr:
		if e != "-1" {
			return "(" + e + ")"
		}
	}
	return e.Branch()
}

// Branch returns e in parentheses, unless it can be a part of a conditional as it is.
func (e Expr) Branch() Expr {
	if _, conditional := e.Parse().(*hclsyntax.ConditionalExpr); conditional {
		return "(" + e + ")"
	}
	return e.withoutHeredoc()
}

// Cut returns the source of a node as an expression that is valid wherever an argument's value is.
func Cut(source string, node hclsyntax.Expression) Expr {
	return Standalone(source[node.Range().Start.Byte:node.Range().End.Byte], node)
}

// Standalone returns text, which is the source of node or a rewrite of it, in a form that is valid
// outside the brackets that may have surrounded it.
func Standalone(text string, node hclsyntax.Expression) Expr {
	e := Expr(text)
	if !strings.Contains(string(e), "\n") {
		return e
	}
	if last := strings.TrimSpace(string(e[strings.LastIndexByte(string(e), '\n'):])); hclsyntax.ValidIdentifier(last) && strings.Contains(string(e), "<<") {
		e += "\n"
	}
	switch node.(type) {
	case *hclsyntax.TemplateExpr, *hclsyntax.TemplateWrapExpr, *hclsyntax.ObjectConsExpr, *hclsyntax.TupleConsExpr,
		*hclsyntax.ForExpr, *hclsyntax.FunctionCallExpr, *hclsyntax.ParenthesesExpr:
		return e
	}
	if _, diags := hclsyntax.ParseConfig([]byte("a = "+e+"\n"), "", hcl.InitialPos); diags.HasErrors() {
		return "(" + e + ")"
	}
	return e
}

// String returns a quoted string.
func String(text string) Expr { return Literal(cty.StringVal(text)) }

// Literal returns the source of a value, on one line. It omits the null attributes of an object.
func Literal(value cty.Value) Expr {
	typ := value.Type()
	if value.IsNull() || typ.IsPrimitiveType() {
		return Expr(hclwrite.TokensForValue(value).Bytes())
	}
	var parts []Expr
	keyed := typ.IsObjectType() || typ.IsMapType()
	for it := value.ElementIterator(); it.Next(); {
		switch key, element := it.Element(); {
		case !keyed:
			parts = append(parts, Literal(element))
		case !element.IsNull():
			parts = append(parts, Key(Literal(key))+" = "+Literal(element))
		}
	}
	if keyed {
		return object(parts)
	}
	return "[" + Join(parts, ", ") + "]"
}

func object(items []Expr) Expr {
	if len(items) == 0 {
		return "{}"
	}
	return "{ " + Join(items, ", ") + " }"
}

// Key returns e as the key of an object.
func Key(e Expr) Expr {
	text, constant := e.Text()
	switch {
	case constant && hclsyntax.ValidIdentifier(text) && text != "for" && text != "null":
		return Expr(text)
	case constant:
		return String(text)
	}
	if _, template := e.Parse().(*hclsyntax.TemplateExpr); template && e[0] == '"' {
		return e
	}
	return "(" + e + ")"
}

// Join joins expressions with a separator.
func Join(parts []Expr, separator string) Expr {
	texts := make([]string, len(parts))
	for i, part := range parts {
		texts[i] = string(part)
	}
	return Expr(strings.Join(texts, separator))
}

// Call returns a function call.
func Call(name string, arguments ...Expr) Expr { return Expr(name) + "(" + Join(arguments, ", ") + ")" }

// Unwrap returns the node inside parentheses and "${…}".
func Unwrap(node hclsyntax.Expression) hclsyntax.Expression {
	for {
		switch outer := node.(type) {
		case *hclsyntax.ParenthesesExpr:
			node = outer.Expression
		case *hclsyntax.TemplateWrapExpr:
			node = outer.Wrapped
		default:
			return node
		}
	}
}

// Children returns the expressions directly inside a node.
func Children(node hclsyntax.Expression) []hclsyntax.Expression {
	type list = []hclsyntax.Expression
	switch n := node.(type) {
	case *hclsyntax.ParenthesesExpr:
		return list{n.Expression}
	case *hclsyntax.TemplateWrapExpr:
		return list{n.Wrapped}
	case *hclsyntax.TemplateExpr:
		return n.Parts
	case *hclsyntax.TemplateJoinExpr:
		return list{n.Tuple}
	case *hclsyntax.ConditionalExpr:
		return list{n.Condition, n.TrueResult, n.FalseResult}
	case *hclsyntax.BinaryOpExpr:
		return list{n.LHS, n.RHS}
	case *hclsyntax.UnaryOpExpr:
		return list{n.Val}
	case *hclsyntax.FunctionCallExpr:
		return n.Args
	case *hclsyntax.TupleConsExpr:
		return n.Exprs
	case *hclsyntax.IndexExpr:
		return list{n.Collection, n.Key}
	case *hclsyntax.RelativeTraversalExpr:
		return list{n.Source}
	case *hclsyntax.SplatExpr:
		return list{n.Source, n.Each}
	case *hclsyntax.ObjectConsKeyExpr:
		if n.ForceNonLiteral || hcl.ExprAsKeyword(n.Wrapped) == "" {
			return list{n.Wrapped}
		}
	case *hclsyntax.ObjectConsExpr:
		var all list
		for _, item := range n.Items {
			all = append(all, item.KeyExpr, item.ValueExpr)
		}
		return all
	case *hclsyntax.ForExpr:
		all := list{n.CollExpr}
		for _, part := range (list{n.KeyExpr, n.ValExpr, n.CondExpr}) {
			if part != nil {
				all = append(all, part)
			}
		}
		return all
	}
	return nil
}
