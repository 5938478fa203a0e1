package convert

import (
	"maps"
	"net"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"

	"terraform-provider-proxmox/internal/convert/expr"
	"terraform-provider-proxmox/internal/convert/mapping"
)

// bpg's lists of a VM's interfaces start with the loopback interface, which this provider does not
// report. A converted reference gets that element only where it may make a difference.

// interfaces returns the form of such a list. rest is the path after it.
func (s scope) interfaces(node hclsyntax.Expression, res *resource, read mapping.Read, rest []step) expr.Form {
	switch needed := s.needsLoopback(node, res, read, rest); {
	case needed && read.LoopbackNeedsAgent:
		return "concat($has_agent ? [" + expr.Form(read.Loopback) + "] : [], " + read.To + ")"
	case needed:
		return "concat([" + expr.Form(read.Loopback) + "], " + read.To + ")"
	case len(rest) > 0: // An index after a splat would apply to each element.
		devices, attribute, _ := strings.Cut(string(read.To), "[*]")
		return expr.Form("[for nic in " + devices + " : nic" + attribute + "]")
	}
	return read.To
}

func (s scope) needsLoopback(node hclsyntax.Expression, res *resource, read mapping.Read, rest []step) bool {
	if found, ok := s.module.readers().lookupOf(node); ok {
		searched, _ := longestRead(res.typ.Reads, []step{{name: found.searched}})
		element, _ := searched.Loopback.Const()
		return !found.misses(element)
	}
	if len(rest) > 0 {
		return true
	}
	if s.module.readers().isTestedForElements(node) {
		return !res.hasNetworkDevice()
	}
	var loopback extra
	loopback.element, _ = read.Loopback.Const()
	if _, isSplat := node.(*hclsyntax.SplatExpr); isSplat {
		loopback = loopback.under(anyIndex)
	}
	return !s.module.discards(node, loopback)
}

// iteration returns the context in which a loop evaluates one element.
func iteration(loop *hclsyntax.ForExpr, element cty.Value) *hcl.EvalContext {
	return &hcl.EvalContext{Functions: filterFunctions, Variables: map[string]cty.Value{loop.ValVar: element}}
}

func isFalse(condition hclsyntax.Expression, ctx *hcl.EvalContext) bool {
	if both, ok := expr.Unwrap(condition).(*hclsyntax.BinaryOpExpr); ok && both.Op == hclsyntax.OpLogicalAnd {
		return isFalse(both.LHS, ctx) || isFalse(both.RHS, ctx)
	}
	if equal, ok := expr.Unwrap(condition).(*hclsyntax.BinaryOpExpr); ok && equal.Op == hclsyntax.OpEqual &&
		(isOtherSubnet(equal.LHS, equal.RHS, ctx) || isOtherSubnet(equal.RHS, equal.LHS, ctx)) {
		return true
	}
	value, isKnown := expr.Evaluate(condition, ctx)
	return isKnown && callsOnlyFilters(condition) && value.RawEquals(cty.False)
}

// isOtherSubnet recognizes the sides of `cidrhost("${address}/24", 1) == var.gateway` for a loopback
// address. A subnet that a variable selects is assumed not to be that of the loopback interface.
func isOtherSubnet(own, wanted hclsyntax.Expression, ctx *hcl.EvalContext) bool {
	call, isCall := expr.Unwrap(own).(*hclsyntax.FunctionCallExpr)
	if !isCall || call.Name != "cidrhost" && call.Name != "cidrsubnet" || len(call.Args) == 0 {
		return false
	}
	prefix, isTemplate := call.Args[0].(*hclsyntax.TemplateExpr)
	if !isTemplate || len(prefix.Parts) == 0 {
		return false
	}
	if address, isKnown := expr.Evaluate(prefix.Parts[0], ctx); !isKnown || !address.RawEquals(cty.StringVal("127.0.0.1")) && !address.RawEquals(cty.StringVal("::1")) {
		return false
	}
	if variables := wanted.Variables(); len(variables) > 0 {
		return !slices.ContainsFunc(variables, func(each hcl.Traversal) bool { return each.RootName() != "var" && each.RootName() != "local" })
	}
	constant, _, _ := strings.Cut(textOf(wanted), "/")
	return net.ParseIP(constant).IsPrivate()
}

// callsOnlyFilters rules out an unknown function, whose error can and try would hide.
func callsOnlyFilters(node hclsyntax.Expression) bool {
	if call, isCall := node.(*hclsyntax.FunctionCallExpr); isCall {
		if _, isKnown := filterFunctions[call.Name]; !isKnown {
			return false
		}
	}
	return !slices.ContainsFunc(expr.Children(node), func(child hclsyntax.Expression) bool { return !callsOnlyFilters(child) })
}

// filterFunctions are those with which configurations test addresses.
var filterFunctions = func() map[string]function.Function {
	all := maps.Clone(expr.Functions)
	delete(all, "replace") // Terraform's also takes a regular expression.
	for name, test := range map[string]func(text, part string) bool{"startswith": strings.HasPrefix, "endswith": strings.HasSuffix, "strcontains": strings.Contains} {
		all[name] = function.New(&function.Spec{
			Params: []function.Parameter{{Type: cty.String}, {Type: cty.String}},
			Type:   function.StaticReturnType(cty.Bool),
			Impl: func(arguments []cty.Value, _ cty.Type) (cty.Value, error) {
				return cty.BoolVal(test(arguments[0].AsString(), arguments[1].AsString())), nil
			},
		})
	}
	return all
}()

// withoutFirst rewrites `slice(list, 1, length(list))` for a list that starts with a loopback address.
func (s scope) withoutFirst(call *hclsyntax.FunctionCallExpr) (expr.Expr, bool) {
	if call.Name != "slice" || len(call.Args) != 3 || textOf(call.Args[1]) != "1" {
		return "", false
	}
	old := s.file.source(call.Args[0].Range())
	list := s.text(call.Args[0])
	joined, isCall := list.Parse().(*hclsyntax.FunctionCallExpr)
	if !isCall || !strings.HasSuffix(old, "_addresses") || !strings.HasPrefix(string(list), "concat([") || s.file.source(call.Args[2].Range()) != "length("+old+")" {
		return "", false
	}
	return expr.Cut(string(list), joined.Args[1]), true
}
