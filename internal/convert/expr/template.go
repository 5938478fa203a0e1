package expr

import (
	"regexp"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// piece is literal text of a template or, if value is set, an interpolation.
type piece struct {
	text  string
	value Expr
}

// pieces splits a string into literal text and interpolations. Any other expression, and a
// template with directives, is one interpolation.
func (e Expr) pieces() []piece {
	if text, constant := e.Text(); constant {
		return []piece{{text: text}}
	}
	template, ok := e.Parse().(*hclsyntax.TemplateExpr)
	if !ok || strings.Contains(string(e), "%{") {
		return []piece{{value: e}}
	}
	var all []piece
	for _, part := range template.Parts {
		value, _ := Evaluate(part, nil)
		if _, literal := part.(*hclsyntax.LiteralValueExpr); literal {
			text, _ := TextOf(value)
			all = append(all, piece{text: text})
		} else {
			all = append(all, piece{value: Cut(string(e), part)})
		}
	}
	return all
}

func assemble(all []piece) Expr {
	var out, text strings.Builder
	var values []Expr
	hasText := false
	for _, each := range all {
		text.WriteString(each.text)
		hasText = hasText || each.text != ""
		if each.value == "" {
			continue
		}
		quoted := String(text.String())
		inner := string(quoted[1 : len(quoted)-1])
		if rest, dollar := strings.CutSuffix(inner, "$"); dollar { // "$${" would be an escape.
			inner = strings.TrimRight(rest, "$") + `${"` + inner[len(strings.TrimRight(rest, "$")):] + `"}`
		}
		out.WriteString(inner + "${" + string(each.value) + "}")
		values = append(values, each.value)
		text.Reset()
	}
	if !hasText && len(values) == 1 {
		return values[0]
	}
	return `"` + Expr(out.String()) + String(text.String())[1:]
}

// Concat returns a template of the parts.
func Concat(parts ...Expr) Expr {
	var all []piece
	for _, part := range parts {
		all = append(all, part.pieces()...)
	}
	return assemble(all)
}

// CutSuffix returns a template without the literal text at its end.
func (e Expr) CutSuffix(suffix string) (Expr, bool) {
	all := e.pieces()
	last := &all[len(all)-1]
	rest, found := strings.CutSuffix(last.text, suffix)
	last.text = rest
	return assemble(all), found
}

// Property returns the value of a key in a property string such as "ip=…,gw=…", or null.
func (e Expr) Property(key string) Expr {
	if e.IsNull() {
		return Null
	}
	if condition, then, otherwise, ok := e.Branches(); ok {
		return If(condition, then.Property(key), otherwise.Property(key))
	}
	if properties, ok := e.properties(); ok {
		if value, found := properties[key]; found {
			return assemble(value)
		}
		return Null
	}
	return `try(regex("\\b` + Expr(key) + `=([^,\\s]+)", ` + e + `)[0], null)`
}

// HasLiteralKeys reports whether [Expr.Property] can split a property string without a function.
func (e Expr) HasLiteralKeys() bool {
	if choice, ok := Unwrap(e.Parse()).(*hclsyntax.ConditionalExpr); ok {
		return Cut(string(e), choice.TrueResult).HasLiteralKeys() && Cut(string(e), choice.FalseResult).HasLiteralKeys()
	}
	_, ok := e.properties()
	return ok || e.IsNull()
}

var propertyKey = regexp.MustCompile(`(?:^|,)\s*([A-Za-z][\w-]*)\s*=`)

// Keys returns the keys that the literal text of a property string names, also in the arguments of
// functions such as format() and join().
func (e Expr) Keys() []string {
	var keys []string
	var visit func(hclsyntax.Expression)
	visit = func(node hclsyntax.Expression) {
		if literal, ok := node.(*hclsyntax.LiteralValueExpr); ok {
			text, _ := TextOf(literal.Val)
			for _, match := range propertyKey.FindAllStringSubmatch(text, -1) {
				keys = append(keys, match[1])
			}
		}
		for _, child := range Children(node) {
			visit(child)
		}
	}
	if !e.IsNull() {
		visit(e.Parse())
	}
	return keys
}

// properties splits a template at its literal commas. It fails unless each key is literal.
func (e Expr) properties() (map[string][]piece, bool) {
	found, key := map[string][]piece{}, ""
	for _, each := range e.pieces() {
		if each.value != "" {
			if key == "" || strings.Contains(strings.ReplaceAll(string(each.value), "==", ""), "=") {
				return nil, false
			}
			found[key] = append(found[key], each)
			continue
		}
		for i, part := range strings.Split(each.text, ",") {
			part = strings.TrimSpace(part)
			if i > 0 || key == "" {
				var named bool
				if key, part, named = strings.Cut(part, "="); !named && key != "" {
					return nil, false
				}
			}
			found[key] = append(found[key], piece{text: part})
		}
	}
	return found, true
}
