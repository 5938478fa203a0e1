package expr

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"
)

// If returns a conditional, or something shorter with the same value.
func If(condition, then, otherwise Expr) Expr {
	text, _ := condition.Text()
	switch {
	case text == "true" || then == otherwise:
		return then
	case text == "false":
		return otherwise
	case then == True && otherwise == False:
		return condition
	case then == False && otherwise == True:
		return Not(condition)
	case otherwise == Null && condition == then.Operand()+" != null":
		return then
	case then == Null && condition == otherwise.Operand()+" == null":
		return otherwise
	}
	if flag := nullableFlag(condition, otherwise); then == Null && flag != "" {
		return flag
	}
	if n, ok := condition.Parse().(*hclsyntax.UnaryOpExpr); ok && n.Op == hclsyntax.OpLogicalNot {
		return If(Cut(string(condition), Unwrap(n.Val)), otherwise, then)
	}
	if inner, first, second, ok := then.Branches(); ok && inner == condition && second == otherwise {
		return If(condition, first, otherwise)
	}
	// A chain of conditionals needs no parentheses.
	return condition.Branch() + " ? " + then.Branch() + " : " + otherwise.withoutHeredoc()
}

var opposites = map[*hclsyntax.Operation]Expr{
	hclsyntax.OpEqual: " != ", hclsyntax.OpNotEqual: " == ", hclsyntax.OpGreaterThan: " <= ", hclsyntax.OpLessThan: " >= ",
}

// Not returns the negation of a condition.
func Not(e Expr) Expr {
	if text, _ := e.Text(); text == "true" || text == "false" {
		return Literal(cty.BoolVal(text == "false"))
	}
	switch n := Unwrap(e.Parse()).(type) {
	case *hclsyntax.UnaryOpExpr:
		if n.Op == hclsyntax.OpLogicalNot {
			return Cut(string(e), Unwrap(n.Val))
		}
	case *hclsyntax.BinaryOpExpr:
		if call, ok := n.LHS.(*hclsyntax.FunctionCallExpr); ok && call.Name == "length" && n.Op == hclsyntax.OpGreaterThan && Cut(string(e), n.RHS) == "0" {
			return Cut(string(e), call) + " == 0"
		}
		if opposite := opposites[n.Op]; opposite != "" {
			return Cut(string(e), n.LHS) + opposite + Cut(string(e), n.RHS)
		}
	}
	return "!" + e.Operand()
}

// Branches returns the parts of a conditional.
func (e Expr) Branches() (condition, then, otherwise Expr, ok bool) {
	n, ok := Unwrap(e.Parse()).(*hclsyntax.ConditionalExpr)
	if !ok {
		return "", "", "", false
	}
	cut := func(node hclsyntax.Expression) Expr {
		for inner, wrapped := node.(*hclsyntax.ParenthesesExpr); wrapped; inner, wrapped = node.(*hclsyntax.ParenthesesExpr) {
			node = inner.Expression
		}
		return Cut(string(e), node)
	}
	return cut(n.Condition), cut(n.TrueResult), cut(n.FalseResult), true
}

// Attribute returns an attribute of an object that may be null or lack it.
func (e Expr) Attribute(name string) Expr {
	if condition, then, otherwise, ok := e.Branches(); ok {
		return If(condition, then.Attribute(name), otherwise.Attribute(name))
	}
	object, literal := e.Parse().(*hclsyntax.ObjectConsExpr)
	if !literal && !e.IsNull() {
		return "try(" + e.Operand() + "." + Expr(name) + ", null)"
	}
	for i := 0; literal && i < len(object.Items); i++ {
		if string(Cut(string(e), object.Items[i].KeyExpr)) == name {
			return Cut(string(e), object.Items[i].ValueExpr)
		}
	}
	return Null
}

// equals returns the comparison of an expression with a constant.
func (facts Facts) equals(left Expr, value cty.Value) Expr {
	const maxConditionals = 4
	return facts.equalsWithin(left, value, maxConditionals)
}

// equalsWithin is [Facts.equals] that looks into some levels of conditionals.
func (facts Facts) equalsWithin(left Expr, value cty.Value, levels int) Expr {
	node := left.Parse()
	if constant, ok := left.Const(); ok {
		return Literal(cty.BoolVal(Same(constant, value)))
	}
	if facts.Chance(node, value) == Never {
		return False
	}
	if condition, then, otherwise, ok := left.Branches(); ok && levels > 0 {
		a, b := facts.equalsWithin(then, value, levels-1), facts.equalsWithin(otherwise, value, levels-1)
		if (a == True || a == False) && (b == True || b == False) {
			return If(condition, a, b)
		}
	}
	typ := facts.Type(node)
	if converted, err := convert.Convert(value, typ); err == nil && typ.IsPrimitiveType() {
		value = converted // The old provider converted the argument.
	}
	if typ == cty.Bool && !value.IsNull() && facts.Chance(node, Nothing) == Never {
		return If(Literal(value), left, Not(left))
	}
	if !typ.IsPrimitiveType() && !value.IsNull() && value.Type() != cty.String && slices.ContainsFunc(facts.Of(node), isText) {
		text, _ := TextOf(value)
		return Call("tostring", left) + " == " + String(text)
	}
	return left.Operand() + " == " + Literal(value)
}

func isText(o Origin) bool { return o.Value.Type() == cty.String }

// IsOne is true for 1 and true, also as strings.
const IsOne Form = `can(regex("^(1|true)", $))`

// isOne returns IsOne as a comparison if an expression's type is known, and otherwise "".
func (facts Facts) isOne(e Expr) Expr {
	switch facts.Type(e.Parse()) {
	case cty.Number:
		return facts.equals(e, cty.NumberIntVal(1))
	case cty.Bool:
		return facts.equals(e, cty.True)
	}
	return ""
}

// possible returns those of the values that an expression may have.
func (facts Facts) possible(e Expr, values []cty.Value) []cty.Value {
	origins := facts.Of(e.Parse())
	return slices.DeleteFunc(slices.Clone(values), func(value cty.Value) bool {
		return !slices.ContainsFunc(origins, func(o Origin) bool { return o.Chance(value) != Never })
	})
}

// nullIf returns an expression whose value is null in place of the values.
func (facts Facts) nullIf(e Expr, values []cty.Value) Expr {
	values = slices.DeleteFunc(facts.possible(e, values), cty.Value.IsNull)
	if len(values) == 0 {
		return e
	}
	if slices.ContainsFunc(values, cty.StringVal("").RawEquals) && e.withoutEmptyFallback() != e {
		return facts.nullIf(e.withoutEmptyFallback(), values)
	}
	var literals, tests []Expr
	for _, value := range values {
		literals, tests = append(literals, Literal(value)), append(tests, facts.equals(e, value))
	}
	if facts.WithoutFunctions {
		return If(Join(tests, " || "), Null, e)
	}
	return Call(Provider+"nullif", append([]Expr{e}, literals...)...)
}

// isOneOf returns the condition that an expression has one of the values. It names the expression once.
func (facts Facts) isOneOf(e Expr, values []cty.Value) Expr {
	values = facts.possible(e, values)
	_, isReference := e.Parse().(*hclsyntax.ScopeTraversalExpr)
	_, constant := e.Const()
	// A string may stand for a number, and only nullif compares the two.
	exact := facts.Type(e.Parse()).IsPrimitiveType() || !slices.ContainsFunc(values, func(v cty.Value) bool { return v.Type() == cty.Number })
	coversNull := slices.ContainsFunc(values, cty.Value.IsNull) || facts.Chance(e.Parse(), Nothing) == Never
	if coversNull && !constant && !facts.WithoutFunctions && (!exact || len(values) > 1 && !isReference) {
		return facts.nullIf(e, values) + " == null"
	}
	if facts.Type(e.Parse()) == cty.Bool && len(values) == 2 && values[0].IsNull() && values[1].RawEquals(cty.False) {
		return e.Operand() + " != true"
	}
	test := False
	for _, value := range values {
		test = Or(test, facts.equals(e, value))
	}
	return test
}

// Or returns the condition that one of two holds.
func Or(a, b Expr) Expr { return logical(a, b, True, False, " || ") }

// And returns the condition that both hold. Before Terraform 1.12 both are always evaluated.
func And(a, b Expr) Expr { return logical(a, b, False, True, " && ") }

func logical(a, b, decides, neutral, operator Expr) Expr {
	switch {
	case a == decides || b == decides:
		return decides
	case a == neutral || a == b:
		return b
	case b == neutral:
		return a
	}
	side := func(e Expr) Expr {
		if n, ok := e.Parse().(*hclsyntax.BinaryOpExpr); ok && n.Op == hclsyntax.OpLogicalOr && decides == False {
			return "(" + e + ")"
		}
		return e.Branch()
	}
	return side(a) + operator + side(b)
}

// orElse returns an expression whose value is the fallback in place of the values.
func (facts Facts) orElse(e Expr, values []cty.Value, fallback Expr) Expr {
	isUnset := facts.isOneOf(e, values)
	if isUnset == True || isUnset == False {
		return If(isUnset, fallback, e)
	}
	if fallback == Null {
		return facts.nullIf(e, values)
	}
	coversNull := slices.ContainsFunc(values, cty.Value.IsNull)
	if condition, then, otherwise, ok := fallback.Branches(); ok && coversNull && (then == Null || otherwise == Null) {
		if short := If(condition, facts.orElse(e, values, then), facts.orElse(e, values, otherwise)); !strings.Contains(string(short), Provider) {
			return short
		}
	}
	if fallback == False && facts.Type(e.Parse()) == cty.Bool && len(values) == 1 && coversNull {
		return facts.equals(e, cty.True)
	}
	if text, constant := fallback.Text(); constant && text != "" && coversNull {
		// coalesce skips "" too, and the fallback need not replace itself.
		rest := slices.DeleteFunc(slices.Clone(values), func(v cty.Value) bool { return Same(v, cty.StringVal("")) || Same(v, cty.StringVal(text)) })
		if fallback == "0" && facts.nullIf(e, rest) == Call(Provider+"nullif", e, "-1") { // No other negative number is valid.
			others := slices.DeleteFunc(slices.Clone(values), func(v cty.Value) bool { return Same(v, cty.NumberIntVal(-1)) })
			return Call("max", facts.orElse(e, others, fallback), fallback)
		}
		return Call("coalesce", facts.nullIf(e, rest), fallback)
	}
	return If(isUnset, fallback, e)
}

// call returns a shorter form of a call in a form, or "".
func (f filling) call(n *hclsyntax.FunctionCallExpr) Expr {
	switch inner := callIn(n); {
	case n.Name == "length":
		if tuple, ok := f.fill(n.Args[0]).Parse().(*hclsyntax.TupleConsExpr); ok {
			return Expr(strconv.Itoa(len(tuple.Exprs)))
		}
	case n.Name == "try" && inner.Name == "length" && f.facts.Chance(f.fill(inner.Args[0]).Parse(), Nothing) == Never:
		return f.fill(inner)
	case string(Cut(f.source, n)) == strings.Replace(string(IsOne), "$", prefix, 1):
		return f.facts.isOne(f.arguments[prefix])
	case n.Name == "can" && inner.Name == "regex":
		pattern, _ := f.fill(inner.Args[0]).Text()
		return startsWith(f.fill(inner.Args[1]), pattern)
	case n.Name == "concat" && len(n.Args) == 2 && f.fill(n.Args[0]) == "[]":
		return f.fill(n.Args[1])
	case n.Name == "trimsuffix":
		suffix, constant := f.fill(n.Args[1]).Text()
		text := f.fill(n.Args[0])
		if rest, found := text.CutSuffix(suffix); constant && found {
			return rest
		}
		if all := text.pieces(); constant && len(all[len(all)-1].text) >= len(suffix) {
			return text
		}
		return Call(n.Name, text, f.fill(n.Args[1]))
	case strings.HasPrefix(n.Name, Provider) && len(n.Args) == 1:
		return parsing(n.Name, f.fill(n.Args[0]))
	}
	return ""
}

// callIn returns the call that is a call's first argument, or one without a name.
func callIn(n *hclsyntax.FunctionCallExpr) *hclsyntax.FunctionCallExpr {
	if inner, ok := n.Args[0].(*hclsyntax.FunctionCallExpr); ok {
		return inner
	}
	return &hclsyntax.FunctionCallExpr{}
}

var prefixPattern = regexp.MustCompile(`^\^\(?([a-z:/|]+)\)?$`)

// startsWith decides by the literal start of a template whether it matches a pattern such as
// "^(ide|sata)". It returns "" if that is open.
func startsWith(e Expr, pattern string) Expr {
	match := prefixPattern.FindStringSubmatch(strings.Replace(pattern, "https?://", "https://|http://", 1))
	if e.IsNull() {
		return False
	}
	if match == nil {
		return ""
	}
	start, result := e.pieces()[0].text, False
	for prefix := range strings.SplitSeq(match[1], "|") {
		if strings.HasPrefix(start, prefix) {
			return True
		}
		if strings.HasPrefix(prefix, start) {
			result = ""
		}
	}
	return result
}
