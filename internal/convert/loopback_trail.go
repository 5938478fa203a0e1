package convert

import (
	"regexp"
	"slices"

	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"terraform-provider-proxmox/internal/convert/expr"
)

const (
	// anyIndex in a path stands for each element of a list. Here, [anyKey] stands only for those of a map.
	anyIndex = "[*]"
	// maxTrailSteps ends the search in configurations that branch widely.
	maxTrailSteps = 10_000
)

// extra is an element that may be left out of the list at a path within a value.
type extra struct {
	path    []string
	element cty.Value
}

func (e extra) under(keys ...string) extra { return extra{slices.Concat(keys, e.path), e.element} }

func (e extra) inner() extra { return extra{e.path[1:], e.element} }

// trail follows an element through the configuration. Its methods report whether the element makes a
// difference from there on, which they assume for any reader that they do not know.
type trail struct {
	steps int
	// open has the nodes on the way to the current one.
	open map[hclsyntax.Expression]bool
	// isFiltered is set once a reader has dropped the element.
	isFiltered bool
}

// discards reports whether an element of a node's value is filtered out, and makes no difference to any reader.
func (m *module) discards(node hclsyntax.Expression, e extra) bool {
	f := &trail{open: map[hclsyntax.Expression]bool{}}
	return !f.matters(m, node, e) && f.isFiltered
}

func (f *trail) matters(m *module, node hclsyntax.Expression, e extra) bool {
	if f.steps++; f.steps > maxTrailSteps || f.open[node] {
		return true
	}
	f.open[node] = true
	defer delete(f.open, node)
	switch n := m.readers().parents[node].(type) {
	case nil:
		return f.mattersInArgument(m, m.readers().arguments[node], e)
	case *hclsyntax.ParenthesesExpr, *hclsyntax.ConditionalExpr:
		return f.matters(m, n, e)
	case *hclsyntax.TupleConsExpr:
		return f.matters(m, n, e.under(anyIndex))
	case *hclsyntax.ObjectConsExpr:
		for _, entry := range n.Items {
			if key, isLiteral := keyOf(entry); entry.ValueExpr == node && isLiteral {
				return f.matters(m, n, e.under(key))
			}
		}
	case *hclsyntax.RelativeTraversalExpr:
		return f.mattersAfter(m, n, stepsOf(n.Traversal), e)
	case *hclsyntax.IndexExpr:
		return node != n.Collection || f.mattersAfter(m, n, []step{{key: n.Key}}, e)
	case *hclsyntax.SplatExpr:
		item, steps := flatten(n.Each)
		return item != n.Item || f.mattersAfter(m, n, append([]step{{splat: true}}, steps...), e)
	case *hclsyntax.ForExpr:
		return f.mattersInLoop(m, n, node, e)
	case *hclsyntax.FunctionCallExpr:
		return n.ExpandFinal || f.mattersInCall(m, n, node, e)
	}
	return true
}

// mattersAfter goes on from a node that applies steps to the value with the element.
func (f *trail) mattersAfter(m *module, node hclsyntax.Expression, steps []step, e extra) bool {
	var lists []string
	for _, each := range steps {
		switch {
		case len(e.path) == 0, each.splat && e.path[0] != anyIndex:
			return true
		case each.splat:
			lists = append(lists, anyIndex)
		case each.key == nil && !slices.Contains([]string{anyIndex, anyKey, each.name}, e.path[0]):
			return false
		}
		e = e.inner()
	}
	return f.matters(m, node, e.under(lists...))
}

// mattersAs goes on from the references to a name: those inside a node, or all if that is nil.
func (f *trail) mattersAs(m *module, name string, inside hclsyntax.Node, e extra) bool {
	if inside == nil && m.mayHaveUnseenReader(name+"."+e.path[0]) {
		return true
	}
	return slices.ContainsFunc(m.readers().references[name], func(reference *hclsyntax.ScopeTraversalExpr) bool {
		return (inside == nil || inside.Range().Overlaps(reference.Range())) && f.mattersAfter(m, reference, stepsOf(reference.Traversal[1:]), e)
	})
}

// rigidType matches the types that fix a list's length, or that sort lists by their elements.
var rigidType = regexp.MustCompile(`\btuple\s*\(|\bset\s*\(\s*(any|list|map|object|set)\b`)

func (f *trail) mattersInArgument(m *module, argument blockArgument, e extra) bool {
	switch block := argument.block; {
	case block == nil:
	case block.Type == "locals":
		return f.mattersAs(m, "local", nil, e.under(argument.name))
	case argument.name == "for_each":
		return len(e.path) == 0 || f.mattersAs(m, "each", block, e.inner().under("value"))
	case len(block.Labels) != 1:
	case block.Type == "output" && argument.name == "value":
		return f.mattersInOutput(m, block.Labels[0], e)
	case block.Type == "module" && m.calls[block.Labels[0]].child != nil:
		child := m.calls[block.Labels[0]].child
		if variable, isDeclared := child.variables[argument.name]; isDeclared {
			return rigidType.MatchString(variable.file.source(variable.node.Range())) || f.mattersAs(child, "var", nil, e.under(argument.name))
		}
	}
	return true
}

func (f *trail) mattersInOutput(m *module, name string, e extra) bool {
	if m.isRoot() || m.isOutside() || m.mayHaveUnseenReader("output."+name) {
		return true
	}
	return slices.ContainsFunc(m.callers, func(caller *call) bool {
		outputs := e.under(name)
		switch repetition, _ := repetitionOf(caller.block.Body); repetition {
		case "count":
			outputs = outputs.under(anyIndex)
		case "for_each":
			outputs = outputs.under(anyKey)
		}
		return f.mattersAs(caller.parent, "module", nil, outputs.under(caller.block.Labels[0]))
	})
}

func (f *trail) mattersInLoop(m *module, loop *hclsyntax.ForExpr, part hclsyntax.Expression, e extra) bool {
	switch {
	case part == loop.ValExpr && loop.KeyExpr == nil:
		return f.matters(m, loop, e.under(anyIndex))
	case part == loop.ValExpr && !loop.Group:
		return f.matters(m, loop, e.under(anyKey))
	case part != loop.CollExpr:
		return true
	case len(e.path) > 0:
		return f.mattersAs(m, loop.ValVar, loop, e.inner())
	case loop.KeyVar != "":
		return true
	}
	ctx := iteration(loop, e.element)
	if isFalse(loop.CondExpr, ctx) {
		f.isFiltered = true
		return false
	}
	value, isKnown := expr.Evaluate(loop.ValExpr, ctx)
	return !isKnown || !callsOnlyFilters(loop.ValExpr) || loop.KeyExpr != nil || f.matters(m, loop, extra{element: value})
}

func (f *trail) mattersInCall(m *module, call *hclsyntax.FunctionCallExpr, argument hclsyntax.Expression, e extra) bool {
	isList := len(e.path) == 0 // Otherwise the argument only contains the list.
	switch call.Name {
	case "try", "coalesce", "concat", "tolist", "merge":
		return f.matters(m, call, e)
	case "compact", "distinct", "sort", "toset":
		return !isList || f.matters(m, call, e)
	case "length", "keys":
		return isList
	case "values":
		return isList || f.matters(m, call, e.inner().under(anyIndex))
	case "one", "element":
		return isList || f.matters(m, call, e.inner())
	case "flatten":
		return f.mattersFlattened(m, call, e)
	case "setsubtract":
		others, isConstant := expr.Evaluate(call.Args[len(call.Args)-1], nil)
		if isList && argument == call.Args[0] && isConstant && others.Type().IsTupleType() && slices.ContainsFunc(others.AsValueSlice(), e.element.RawEquals) {
			f.isFiltered = true
			return false
		}
	}
	return true
}

func (f *trail) mattersFlattened(m *module, call *hclsyntax.FunctionCallExpr, e extra) bool {
	switch typ := e.element.Type(); {
	case len(e.path) > 0 && e.path[0] == anyIndex:
		return f.mattersFlattened(m, call, e.inner())
	case len(e.path) > 0:
		return f.matters(m, call, e.under(anyIndex))
	case e.element.IsNull() || !typ.IsTupleType() && !typ.IsListType() && !typ.IsSetType():
		return f.matters(m, call, e)
	}
	f.isFiltered = f.isFiltered || e.element.LengthInt() == 0
	return slices.ContainsFunc(e.element.AsValueSlice(), func(inner cty.Value) bool { return f.mattersFlattened(m, call, extra{element: inner}) })
}
