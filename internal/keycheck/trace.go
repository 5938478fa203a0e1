package keycheck

import (
	"slices"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

// The limits of a check. Beyond them a value counts as unknown.
const (
	maxDepth = 1000
	maxSteps = 1_000_000
)

// tracer follows a value back to the objects, tuples and for expressions that it is written as,
// through conditionals, functions, splats, loop variables, locals, variables and modules.
type tracer struct {
	config       *Config
	found        map[traced][]located
	instances    map[instance]*instance
	depth, steps int
}

// located is an expression with the names that are in scope around it.
type located struct {
	node hclsyntax.Expression
	env  *environment
}

// traced identifies a value. Within an instance, an expression always has the same names in scope.
type traced struct {
	node hclsyntax.Expression
	in   *instance
}

func (l located) id() traced { return traced{l.node, l.env.in} }

// literals returns what a value may be written as.
func (t *tracer) literals(value located) []located {
	all, done := t.found[value.id()]
	t.steps += 1 + len(all)
	if t.steps > maxSteps || t.depth >= maxDepth {
		return nil
	}
	if done {
		return all
	}
	t.found[value.id()] = nil // For a cycle.
	t.depth++
	all = distinct(t.trace(value))
	t.depth--
	t.found[value.id()] = all
	return all
}

func distinct(values []located) []located {
	if len(values) < 2 {
		return values
	}
	seen := map[traced]bool{}
	return slices.DeleteFunc(slices.Clone(values), func(each located) bool {
		again := seen[each.id()]
		seen[each.id()] = true
		return again
	})
}

func (t *tracer) union(env *environment, nodes ...hclsyntax.Expression) []located {
	var all []located
	for _, node := range nodes {
		all = append(all, t.literals(located{node, env})...)
	}
	return all
}

func (t *tracer) trace(value located) []located {
	switch n := unwrap(value.node).(type) {
	case *hclsyntax.ObjectConsExpr, *hclsyntax.TupleConsExpr, *attributeValue:
		return []located{{n, value.env}}
	case *hclsyntax.ForExpr:
		if filtersByValue(n) {
			return t.union(value.env, n.CollExpr)
		}
		return []located{{n, value.env}}
	case *hclsyntax.ConditionalExpr:
		return t.union(value.env, n.TrueResult, n.FalseResult)
	case *hclsyntax.FunctionCallExpr:
		return unordered(t.call(n, value.env))
	case *hclsyntax.SplatExpr:
		return t.splat(n, value.env)
	case *hclsyntax.ScopeTraversalExpr:
		return t.follow(t.reference(n.Traversal, value.env))
	case *hclsyntax.RelativeTraversalExpr:
		return t.follow(t.union(value.env, n.Source), n.Traversal)
	case *hclsyntax.IndexExpr:
		key, _ := textOf(n.Key)
		return t.elements(t.union(value.env, n.Collection), key)
	}
	return nil
}

// follow returns what the steps of a reference select.
func (t *tracer) follow(values []located, steps hcl.Traversal) []located {
	for _, step := range steps {
		if item := itemAt(values, step); item != nil {
			values = t.union(values[0].env, item)
		} else {
			values = t.elements(values, stepName(step))
		}
	}
	return values
}

// itemAt returns what a position selects in a single tuple that is written in a file, or nil.
func itemAt(values []located, step hcl.Traverser) hclsyntax.Expression {
	index, isIndex := step.(hcl.TraverseIndex)
	if !isIndex || index.Key.Type() != cty.Number || len(values) != 1 {
		return nil
	}
	tuple, isTuple := values[0].node.(*hclsyntax.TupleConsExpr)
	position, _ := index.Key.AsBigFloat().Int64()
	if !isTuple || tuple.SrcRange.Empty() {
		return nil
	}
	if position < 0 || position >= int64(len(tuple.Exprs)) {
		return nil
	}
	return tuple.Exprs[position]
}

// unordered returns the tuples among some values as ones in which no position is known.
func unordered(values []located) []located {
	values = slices.Clone(distinct(values))
	for i, each := range values {
		if tuple, isTuple := each.node.(*hclsyntax.TupleConsExpr); isTuple && !tuple.SrcRange.Empty() {
			values[i].node = &hclsyntax.TupleConsExpr{Exprs: tuple.Exprs}
		}
	}
	return values
}

// splat traces `list[*].name`, which treats an object as a list of one.
func (t *tracer) splat(n *hclsyntax.SplatExpr, env *environment) []located {
	var items []located
	for _, each := range t.union(env, n.Source) {
		if isObject(each.node) {
			items = append(items, each)
		} else {
			items = append(items, t.elements([]located{each}, "")...)
		}
	}
	t.found[traced{n.Item, env.in}] = items
	return listsOf(t.union(env, n.Each))
}

func isObject(node hclsyntax.Expression) bool {
	switch n := node.(type) {
	case *hclsyntax.ObjectConsExpr:
		return true
	case *hclsyntax.ForExpr:
		return n.KeyExpr != nil
	case *attributeValue:
		return !n.attribute.Collection
	}
	return false
}

// listsOf returns a list of one for each value.
func listsOf(values []located) []located {
	lists := make([]located, len(values))
	for i, each := range values {
		lists[i] = located{&hclsyntax.TupleConsExpr{Exprs: []hclsyntax.Expression{each.node}}, each.env}
	}
	return lists
}

// filtersByValue reports whether an expression is `{ for k, v in … : k => v }`, with no condition on k.
func filtersByValue(n *hclsyntax.ForExpr) bool {
	keepsValue := !n.Group && hcl.ExprAsKeyword(n.ValExpr) == n.ValVar
	keepsKey := n.KeyVar != "" && n.KeyExpr != nil && hcl.ExprAsKeyword(n.KeyExpr) == n.KeyVar
	if !keepsValue || !keepsKey {
		return false
	}
	return n.CondExpr == nil || !mentions(n.CondExpr, n.KeyVar)
}

func (t *tracer) call(n *hclsyntax.FunctionCallExpr, env *environment) []located {
	if len(n.Args) == 0 {
		return nil
	}
	first := func() []located { return t.union(env, n.Args[0]) }
	switch n.Name {
	case "merge", "concat", "coalesce", "coalescelist", "try", "setunion":
		if n.ExpandFinal {
			return append(t.union(env, n.Args[:len(n.Args)-1]...), t.elements(t.union(env, n.Args[len(n.Args)-1]), "")...)
		}
		return t.union(env, n.Args...)
	case "tomap", "tolist", "toset", "distinct", "reverse", "slice", "sensitive", "nonsensitive", "object", "optional",
		"jsonencode", "jsondecode", "yamlencode", "yamldecode":
		return first()
	case "values":
		return listsOf(t.elements(first(), ""))
	case "map", "list", "set": // In a variable's type.
		return []located{{&hclsyntax.TupleConsExpr{Exprs: n.Args}, env}}
	case "zipmap":
		return t.union(env, n.Args[1:]...)
	case "one", "element":
		return t.elements(first(), "")
	case "lookup":
		key, _ := textOf(n.Args[min(1, len(n.Args)-1)])
		return append(t.elements(first(), key), t.union(env, n.Args[min(2, len(n.Args)):]...)...)
	case "flatten":
		return t.flatten(first())
	}
	return nil
}

// flatten returns lists of what is no list, at any depth of some lists.
func (t *tracer) flatten(pending []located) []located {
	var items []located
	seen := map[traced]bool{}
	for i := 0; i < len(pending); i++ {
		switch each := pending[i]; {
		case seen[each.id()]:
		case isObject(each.node):
			items = append(items, each)
		default:
			pending = append(pending, t.elements(pending[i:i+1], "")...)
		}
		seen[pending[i].id()] = true
	}
	return listsOf(items)
}

// elements returns the elements of collections that may have a key, or all if the key is "".
func (t *tracer) elements(collections []located, key string) []located {
	var all []located
	for _, each := range collections {
		t.steps++
		if t.steps > maxSteps {
			return nil
		}
		switch n := each.node.(type) {
		case *hclsyntax.TupleConsExpr:
			all = append(all, t.union(each.env, n.Exprs...)...)
		case *hclsyntax.ForExpr:
			inner := t.union(each.env.inLoop(n), n.ValExpr)
			if n.Group {
				inner = listsOf(inner)
			}
			all = append(all, inner...)
		case *hclsyntax.ObjectConsExpr:
			t.steps += len(n.Items)
			for _, entry := range n.Items {
				if name, literal := textOf(entry.KeyExpr); key == "" || !literal || name == key {
					all = append(all, t.union(each.env, entry.ValueExpr)...)
				}
			}
		case *attributeValue:
			if inner := n.element(key); inner != nil {
				all = append(all, located{inner, each.env})
			}
		}
	}
	return all
}
