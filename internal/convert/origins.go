package convert

import (
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"terraform-provider-proxmox/internal/convert/expr"
)

// frame is what is in scope around an expression. It finds where the expression's value comes from.
type frame struct {
	module *module
	outer  *frame
	// value and key are the names of a loop over collection. For `each` both are below pair.
	value, key, pair string
	collection       hclsyntax.Expression
	// condition is known to be true here or, if negated is set, false.
	condition hclsyntax.Expression
	negated   bool
	// elements caches [frame.element].
	elements map[string][]expr.Origin
}

const (
	// anyKey in a path stands for each element of a collection.
	anyKey = "*"
	// maxPath and maxOrigins end the search in configurations that refer to themselves, or branch widely.
	maxPath, maxOrigins = 12, 512
	// maxSteps is the number of expressions that one search visits.
	maxSteps = 4096
)

// frameOf returns the frame of a block, which may be nil.
func (m *module) frameOf(body *hclsyntax.Body) *frame {
	top := &frame{module: m}
	if name, repeat := repetitionOf(body); name == "for_each" {
		return top.loop(frame{pair: "each", collection: repeat.Expr})
	}
	return top
}

func (f *frame) loop(inner frame) *frame {
	inner.module, inner.outer = f.module, f
	return &inner
}

func (f *frame) assuming(condition hclsyntax.Expression, negated bool) *frame {
	return &frame{module: f.module, outer: f, condition: condition, negated: negated}
}

func (f *frame) facts() expr.Facts {
	return expr.Facts{Origins: func(node hclsyntax.Expression) []expr.Origin { return f.origins(node, nil) }}
}

func unknown() []expr.Origin { return []expr.Origin{{Value: cty.DynamicVal}} }

// computed returns the origin of a value that is never null, nor one that excludes reports.
func computed(typ cty.Type, path []string, excludes func(cty.Value) bool) []expr.Origin {
	if len(path) > 0 {
		return unknown()
	}
	return []expr.Origin{{Value: cty.UnknownVal(typ), Excludes: func(value cty.Value) bool { return value.IsNull() || excludes != nil && excludes(value) }}}
}

func anyValue(cty.Value) bool { return true }

// without returns origins that cannot have the values that excludes reports.
func without(origins []expr.Origin, excludes func(cty.Value) bool) []expr.Origin {
	var all []expr.Origin
	for _, origin := range origins {
		if before := origin.Excludes; !origin.Value.IsKnown() {
			origin.Excludes = func(value cty.Value) bool { return excludes(value) || before != nil && before(value) }
		} else if excludes(origin.Value) {
			continue
		}
		all = append(all, origin)
	}
	return all
}

// origins returns the origins of what is at a path within a node's value.
func (f *frame) origins(node hclsyntax.Expression, path []string) []expr.Origin {
	search := &f.module.search
	if search.depth == 0 {
		search.steps = 0
	}
	if search.steps++; len(path) > maxPath || search.steps > maxSteps {
		return unknown()
	}
	search.depth++
	defer func() { search.depth-- }()
	if all := f.trace(expr.Unwrap(node), path); len(all) <= maxOrigins {
		return all
	}
	return unknown()
}

func (f *frame) union(path []string, nodes ...hclsyntax.Expression) []expr.Origin {
	var all []expr.Origin
	for _, node := range nodes {
		all = append(all, f.origins(node, path)...)
	}
	return all
}

func (f *frame) trace(node hclsyntax.Expression, path []string) []expr.Origin {
	if value, constant := expr.Evaluate(node, nil); constant {
		return within(value, path)
	}
	switch n := node.(type) {
	case *hclsyntax.ConditionalExpr:
		return slices.Concat(f.assuming(n.Condition, false).origins(n.TrueResult, path), f.assuming(n.Condition, true).origins(n.FalseResult, path))
	case *hclsyntax.ObjectConsExpr, *hclsyntax.TupleConsExpr, *hclsyntax.ForExpr:
		return f.collected(node, path)
	case *hclsyntax.BinaryOpExpr:
		return operated(n.Op, path)
	case *hclsyntax.UnaryOpExpr:
		return operated(n.Op, path)
	case *hclsyntax.TemplateExpr:
		return f.joinedFrom(n.Parts, computed(cty.String, path, func(value cty.Value) bool {
			text, _ := expr.TextOf(value)
			return slices.ContainsFunc(n.Parts, func(part hclsyntax.Expression) bool { return !strings.Contains(text, textOf(part)) })
		}))
	case *hclsyntax.FunctionCallExpr:
		return f.result(n, path)
	case *hclsyntax.SplatExpr:
		return computed(expr.List, path, anyValue)
	case *hclsyntax.ScopeTraversalExpr, *hclsyntax.RelativeTraversalExpr, *hclsyntax.IndexExpr:
		base, steps := flatten(node)
		var keys []string
		for _, each := range steps {
			if each.key != nil {
				each.name = anyKey
			}
			keys = append(keys, each.name)
		}
		if rootOf(base) == "" {
			return f.origins(base, append(keys, path...))
		}
		if len(path) > 0 {
			return f.reference(rootOf(base), append(keys, path...))
		}
		return f.narrow(node, f.reference(rootOf(base), keys))
	}
	return unknown()
}

// textOf returns a constant string, number or bool, and "" for anything else.
func textOf(node hclsyntax.Expression) string {
	value, constant := expr.Evaluate(node, nil)
	if !constant {
		return ""
	}
	text, _ := expr.TextOf(value)
	return text
}

func operated(operation *hclsyntax.Operation, path []string) []expr.Origin {
	if operation.Type == cty.Bool {
		return computed(cty.Bool, path, func(value cty.Value) bool { return value.Type() != cty.Bool })
	}
	return computed(cty.Number, path, anyValue) // A computed number is not meant as "not set".
}

// within returns the parts of a constant that are at a path.
func within(value cty.Value, path []string) []expr.Origin {
	if len(path) == 0 {
		return []expr.Origin{{Value: value}}
	}
	if value.IsNull() || !value.CanIterateElements() {
		return nil
	}
	var all []expr.Origin
	for key, element := range value.Elements() {
		if name, _ := expr.TextOf(key); path[0] == anyKey || name == path[0] {
			all = append(all, within(element, path[1:])...)
		}
	}
	return all
}

// collected traces an object, a tuple or a for expression.
func (f *frame) collected(node hclsyntax.Expression, path []string) []expr.Origin {
	loop, isLoop := node.(*hclsyntax.ForExpr)
	object, isObject := node.(*hclsyntax.ObjectConsExpr)
	switch {
	case len(path) == 0 && (isObject || isLoop && loop.KeyExpr != nil):
		return computed(cty.Map(cty.DynamicPseudoType), nil, anyValue)
	case len(path) == 0:
		return computed(expr.List, nil, anyValue)
	case isLoop && loop.Group:
		return unknown()
	case isLoop:
		return f.loop(frame{value: loop.ValVar, key: loop.KeyVar, collection: loop.CollExpr}).origins(loop.ValExpr, path[1:])
	case !isObject:
		return f.union(path[1:], expr.Children(node)...)
	}
	var all []expr.Origin
	for _, entry := range object.Items {
		if name, literal := keyOf(entry); !literal || path[0] == anyKey || name == path[0] {
			all = append(all, f.origins(entry.ValueExpr, path[1:])...)
		}
	}
	return all
}

var (
	// nullableResults are the functions without a rule of their own that can return null.
	nullableResults = strings.Fields("tostring tonumber tobool tolist toset tomap jsondecode yamldecode ephemeralasnull defaults")
	listResults     = strings.Fields("compact concat distinct flatten keys range reverse slice sort split values")
	filledResults   = strings.Fields("cidrhost cidrsubnet jsonencode yamlencode")
)

func isEmptyText(value cty.Value) bool { return value.IsNull() || value.RawEquals(cty.StringVal("")) }

// result traces the result of a call.
func (f *frame) result(n *hclsyntax.FunctionCallExpr, path []string) []expr.Origin {
	element := append([]string{anyKey}, path...)
	switch name := n.Name; {
	case len(n.Args) == 0 || n.ExpandFinal || strings.Contains(name, "::"):
		return unknown()
	case name == "coalesce" && len(path) == 0:
		return without(f.union(nil, n.Args...), isEmptyText)
	case name == "try" || name == "coalesce" || name == "merge" && len(path) > 0 || name == "sensitive" || name == "nonsensitive":
		return f.union(path, n.Args...)
	case name == "lookup" && len(n.Args) > 1:
		if key := textOf(n.Args[1]); key != "" {
			element[0] = key
		}
		return slices.Concat(f.origins(n.Args[0], element), f.union(path, n.Args[2:]...))
	case name == "element":
		return f.origins(n.Args[0], element)
	case name == "one":
		return slices.Concat(f.origins(n.Args[0], element), within(expr.Nothing, path))
	case len(path) > 0 && slices.Contains([]string{"concat", "distinct", "tolist", "toset", "values"}, name):
		return f.union(append([]string{anyKey}, path[1:]...), n.Args...)
	case slices.Contains(listResults, name):
		return computed(expr.List, path, anyValue)
	case slices.Contains(filledResults, name):
		return computed(cty.String, path, anyValue)
	case slices.Contains(nullableResults, name):
		return unknown()
	case name == "upper" || name == "lower":
		return computed(cty.String, path, func(value cty.Value) bool {
			return isEmptyText(value) && f.facts().Chance(n.Args[0], value) == expr.Never
		})
	case name == "format":
		literal, _, _ := strings.Cut(textOf(n.Args[0]), "%")
		excludes := func(value cty.Value) bool { text, _ := expr.TextOf(value); return !strings.HasPrefix(text, literal) }
		return f.joinedFrom(partsOfFormat(n), computed(cty.String, path, excludes))
	}
	return computed(cty.DynamicPseudoType, path, nil)
}

// alwaysSet has attributes that are never null, empty or zero, by the start of their resources' types.
var alwaysSet = map[string][]string{
	"proxmox_": {"vmid", "name", "hostname", "node", "volume_id", "user_id", "token_id", "security_group", "id"},
	"random_":  {"result", "id", "hex"}, "tls_": {"public_key_openssh"}, "macaddress": {"address"},
}

func isAlwaysSet(root string, path []string) bool {
	if root == "data" {
		root = path[0]
	}
	for start, names := range alwaysSet {
		if strings.HasPrefix(root, start) && slices.Contains(names, path[len(path)-1]) {
			return true
		}
	}
	return false
}

// reference traces a path that starts at a name.
func (f *frame) reference(root string, path []string) []expr.Origin {
	for in := f; in != nil; in = in.outer {
		isPair := root == in.pair && len(path) > 0
		switch {
		case root == in.value:
			return in.element(path)
		case isPair && path[0] == "value":
			return in.element(path[1:])
		case root == in.key:
			return computed(cty.DynamicPseudoType, path, isEmptyText)
		case isPair:
			return computed(cty.DynamicPseudoType, path[1:], isEmptyText)
		}
	}
	switch {
	case len(path) == 0 || root == "each":
	case root == "module":
		return []expr.Origin{{Value: cty.DynamicVal, Block: f.module.blockBehindOutput(path)}}
	case root == "count":
		return computed(cty.Number, nil, anyValue)
	case root == "var" || root == "local":
		return f.module.originsOfName(root, path)
	default:
		return attributeOf(root, path)
	}
	return unknown()
}

// attributeOf returns the origin of an attribute of a resource or data source.
func attributeOf(root string, path []string) []expr.Origin {
	origins := unknown()
	if isAlwaysSet(root, path) {
		origins = computed(cty.DynamicPseudoType, nil, expr.MeansUnset)
	}
	origins[0].Block = root
	if root == "data" {
		origins[0].Block = path[0]
	}
	return origins
}

// blockBehindOutput returns the type of the resource that the output of a local module plainly refers to, or "".
func (m *module) blockBehindOutput(path []string) string {
	var steps []step
	for _, name := range path {
		steps = append(steps, step{name: name})
	}
	child, output, _ := m.outputOf(steps)
	if child == nil || child.outputs[output].node == nil {
		return ""
	}
	base, _ := flatten(expr.Unwrap(child.outputs[output].node.Body.Attributes["value"].Expr))
	if reference, ok := base.(*hclsyntax.ScopeTraversalExpr); ok && child.resourceOf(reference.Traversal) != nil {
		return rootOf(base)
	}
	return ""
}

// element traces a path within the elements of a loop's collection.
func (f *frame) element(path []string) []expr.Origin {
	key := strconv.Itoa(len(path)) + strings.Join(path, "\x00")
	if _, known := f.elements[key]; !known {
		if f.elements == nil {
			f.elements = map[string][]expr.Origin{}
		}
		f.elements[key] = f.outer.origins(f.collection, append([]string{anyKey}, path...))
	}
	return slices.Clone(f.elements[key])
}

// narrow removes the values that the conditions around a reference rule out.
func (f *frame) narrow(reference hclsyntax.Expression, origins []expr.Origin) []expr.Origin {
	name := referenceText(reference)
	root, _, _ := strings.Cut(name, ".")
	for in := f; name != "" && in != nil && root != in.value && root != in.key && root != in.pair; in = in.outer {
		for _, ruledOut := range differences(in.condition, in.negated, name) {
			origins = without(origins, func(value cty.Value) bool {
				return value.IsNull() && ruledOut.IsNull() || ruledOut.Type() == cty.String && value.RawEquals(ruledOut)
			})
		}
	}
	return origins
}

// differences returns the constants from which a condition says that a reference differs.
func differences(condition hclsyntax.Expression, negated bool, reference string) []cty.Value {
	both, differs := hclsyntax.OpLogicalAnd, hclsyntax.OpNotEqual
	if negated {
		both, differs = hclsyntax.OpLogicalOr, hclsyntax.OpEqual
	}
	switch n, ok := expr.Unwrap(condition).(*hclsyntax.BinaryOpExpr); {
	case !ok:
	case n.Op == both:
		return slices.Concat(differences(n.LHS, negated, reference), differences(n.RHS, negated, reference))
	case n.Op == differs && referenceText(n.LHS) == reference:
		if value, constant := expr.Evaluate(n.RHS, nil); constant {
			return []cty.Value{value}
		}
	}
	return nil
}

// referenceText returns a reference without computed keys as text, and "" for anything else.
func referenceText(node hclsyntax.Expression) string {
	reference, ok := expr.Unwrap(node).(*hclsyntax.ScopeTraversalExpr)
	if !ok {
		return ""
	}
	var text strings.Builder
	text.WriteString(reference.Traversal.RootName())
	for _, each := range stepsOf(reference.Traversal[1:]) {
		text.WriteString("." + each.name)
	}
	return text.String()
}
