package expr

import (
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// parsing returns the call of a function of this provider that parses a text, or something shorter
// with the same value. To these functions null and "" are the same.
func parsing(name string, text Expr) Expr {
	text = text.withoutEmptyFallback()
	if list := text.joined(); list != "" && name == Provider+"split_list" {
		return list
	}
	return Call(name, text)
}

// joined returns the list that e joins with one of Proxmox VE's separators, or "".
func (e Expr) joined() Expr {
	if join, ok := Unwrap(e.Parse()).(*hclsyntax.FunctionCallExpr); ok && join.Name == "join" && len(join.Args) == 2 && !join.ExpandFinal {
		if separator, _ := Cut(string(e), join.Args[0]).Text(); separator != "" && strings.Trim(separator, ";, ") == "" {
			return Cut(string(e), join.Args[1])
		}
	}
	return ""
}

// withoutEmptyFallback returns x for `x != null ? x : ""` and its like, and otherwise e.
func (e Expr) withoutEmptyFallback() Expr {
	condition, then, otherwise, ok := e.Branches()
	isUnset := func(branch Expr) bool { return branch == `""` || branch == Null }
	switch {
	case ok && isUnset(otherwise) && (condition == then.Operand()+" != null" || condition == then.Operand()+` != ""`):
		return then
	case ok && isUnset(then) && (condition == otherwise.Operand()+" == null" || condition == otherwise.Operand()+` == ""`):
		return otherwise
	}
	return e
}

// nullableFlag returns a form of `x == null ? null : IsOne(x)` that names x once, or "" for other
// parts. As strings, "1" and "0" convert to bools too.
func nullableFlag(condition, otherwise Expr) Expr {
	subject, testsNull := strings.CutSuffix(string(condition), " == null")
	if !testsNull || string(otherwise) != strings.Replace(string(IsOne), "$", subject, 1) {
		return ""
	}
	return Call("tobool", Call("tostring", Expr(subject)))
}

// SplitCall takes apart a call of this provider's function in which only the first argument is
// computed. It returns that argument and the call with a variable in its place, or "" for anything else.
func (e Expr) SplitCall(variable Expr) (argument, call Expr) {
	n, ok := e.Parse().(*hclsyntax.FunctionCallExpr)
	if !ok || !strings.HasPrefix(n.Name, Provider) || len(n.Args) == 0 || n.ExpandFinal {
		return "", ""
	}
	arguments := []Expr{variable}
	for _, other := range n.Args[1:] {
		if len(other.Variables()) > 0 {
			return "", ""
		}
		arguments = append(arguments, Cut(string(e), other))
	}
	return Cut(string(e), n.Args[0]), Call(n.Name, arguments...)
}

// WithoutLast returns a template without its last interpolation, if that is the given one.
func (e Expr) WithoutLast(interpolation Expr) Expr {
	if all := e.pieces(); interpolation != "" && len(all) > 1 && all[len(all)-1].value == interpolation {
		return assemble(all[:len(all)-1])
	}
	return e
}
