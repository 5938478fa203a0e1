package convert

import (
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"terraform-provider-proxmox/internal/convert/expr"
	"terraform-provider-proxmox/internal/convert/mapping"
)

// scope rewrites the references in the expressions of one top-level block.
type scope struct {
	run    *run
	module *module
	file   *file
	report *report
	// frame knows the values that are in scope.
	frame *frame
	// owner is the resource that the block declares, if it is one of an old provider.
	owner *resource
	// names are loop variables, iterators of dynamic blocks, `each` and `self`.
	names map[string]binding
	// static is set where Terraform accepts only plain references.
	static bool
	// describesFiles is set in an output that reads the files of snippets, and not their texts.
	describesFiles bool
	// inlining is set inside an argument that was copied in place of a reference to it.
	inlining bool
	// loop, if set, is the for expression that reads the elements of the list at hand.
	loop *hclsyntax.ForExpr
	// counted, if set, is the expression of which only the length is read.
	counted hclsyntax.Expression
	// hasFallback is set where try or can gives an error a meaning.
	hasFallback bool
	// onRead, if set, is called with the new text of each attribute that is read.
	onRead func(res *resource, old string, text expr.Expr)
}

// referent is a converted resource, or one of its instances, as the value of an expression.
type referent struct {
	resource *resource
	many     bool
}

// binding is what a name stands for.
type binding struct {
	referent *referent
	// pair is set for `each` and iterators, whose referent is that of `.value`.
	pair bool
	// key and value replace `.key` and `.value` of an iterator.
	key, value expr.Expr
}

// step is an attribute, an index or a splat.
type step struct {
	// name is the attribute or the constant index, and text its source.
	name, text string
	// key is a computed index.
	key          hclsyntax.Expression
	index, splat bool
}

func (s scope) with(name string, b binding) scope {
	names := map[string]binding{}
	maps.Copy(names, s.names)
	names[name] = b
	s.names = names
	return s
}

// flatten splits a chain of attributes and indexes into its base and its steps.
func flatten(node hclsyntax.Expression) (base hclsyntax.Expression, steps []step) {
	inner := func(source hclsyntax.Expression) (hclsyntax.Expression, []step) {
		if _, splat := source.(*hclsyntax.SplatExpr); splat { // What follows applies to its result.
			return source, nil
		}
		return flatten(source)
	}
	switch n := node.(type) {
	case *hclsyntax.ScopeTraversalExpr:
		return n, stepsOf(n.Traversal[1:])
	case *hclsyntax.RelativeTraversalExpr:
		base, steps = inner(n.Source)
		return base, append(steps, stepsOf(n.Traversal)...)
	case *hclsyntax.IndexExpr:
		base, steps = inner(n.Collection)
		return base, append(steps, step{key: n.Key, index: true})
	case *hclsyntax.SplatExpr:
		item, each := flatten(n.Each)
		if item != n.Item {
			return node, nil
		}
		marker := "[*]"
		if n.MarkerRange.End.Byte-n.MarkerRange.Start.Byte == len(".*") {
			marker = ".*"
		}
		base, steps = inner(n.Source)
		return base, slices.Concat(steps, []step{{text: marker, splat: true}}, each)
	}
	return node, nil
}

func stepsOf(traversal hcl.Traversal) []step {
	var steps []step
	for _, each := range traversal {
		switch t := each.(type) {
		case hcl.TraverseAttr:
			steps = append(steps, step{name: t.Name, text: "." + t.Name})
		case hcl.TraverseIndex:
			name, _ := expr.TextOf(t.Key)
			steps = append(steps, step{name: name, text: "[" + string(expr.Literal(t.Key)) + "]", index: true})
		}
	}
	return steps
}

func rootOf(base hclsyntax.Expression) string {
	if traversal, ok := base.(*hclsyntax.ScopeTraversalExpr); ok {
		return traversal.Traversal.RootName()
	}
	return ""
}

// text returns an expression with its references rewritten.
func (s scope) text(node hclsyntax.Expression) expr.Expr { return s.rewrite(node, false) }

// rewrite is text; if followed is set, a whole resource is expected here and is not reported.
func (s scope) rewrite(node hclsyntax.Expression, followed bool) expr.Expr {
	at := node.Range()
	return expr.Standalone(s.file.apply(at.Start.Byte, at.End.Byte, s.edits(nil, node, followed)), node)
}

func (s scope) stepsText(steps []step) expr.Expr {
	var text expr.Expr
	for _, each := range steps {
		if each.key != nil {
			text += "[" + s.text(each.key) + "]"
		}
		text += expr.Expr(each.text)
	}
	return text
}

// edits appends the changes to the references in a node.
func (s scope) edits(all []edit, node hclsyntax.Expression, followed bool) []edit {
	if base, steps := flatten(node); len(steps) > 0 || rootOf(base) != "" {
		if text, changed := s.chain(node, base, steps, followed); changed {
			return append(all, replace(node.Range(), string(text)))
		}
	}
	s.loop = nil
	children := expr.Children(node)
	switch n := node.(type) {
	case *hclsyntax.ForExpr:
		over := s
		over.loop = n
		all = over.edits(all, n.CollExpr, true)
		s, children, followed = s.with(n.KeyVar, binding{}).with(n.ValVar, binding{referent: s.elementOf(n.CollExpr)}), children[1:], false
	case *hclsyntax.FunctionCallExpr:
		if text, changed := s.withoutFirst(n); changed {
			return append(all, replace(n.Range(), string(text)))
		}
		if n.Name == "tonumber" && len(n.Args) == 1 {
			return s.numberEdits(all, n)
		}
		if passesOn(n) && !followed && s.referentOf(n) != nil {
			s.reportWhole(n, s.referentOf(n).resource)
		}
		return s.argumentEdits(all, n)
	case *hclsyntax.BinaryOpExpr:
		if s.module.comparesSensitiveText(n) {
			at := n.Range()
			return append(all, replace(at, "nonsensitive("+s.file.apply(at.Start.Byte, at.End.Byte, s.edits(nil, n.LHS, false))+")"))
		}
		return s.operationEdits(all, n)
	case *hclsyntax.TemplateExpr:
		for _, part := range n.Parts {
			all = s.partEdits(all, part, len(n.Parts) > 1)
		}
		return all
	case *hclsyntax.ParenthesesExpr:
	case *hclsyntax.TupleConsExpr:
		followed = followed && s.static
	default:
		followed = false
	}
	for _, child := range children {
		all = s.edits(all, child, followed)
	}
	return all
}

// passesOn reports whether a call returns its first argument's elements, or one of them.
func passesOn(call *hclsyntax.FunctionCallExpr) bool {
	return len(call.Args) > 0 && slices.Contains([]string{"values", "one", "element", "tolist", "tomap"}, call.Name)
}

// head resolves the start of a chain. It returns the resource that it stands for, if any, the
// number of steps that belong to it, and its new text, or "" if that is the base's own.
func (s scope) head(base hclsyntax.Expression, steps []step) (found *referent, used int, text expr.Expr) {
	root := rootOf(base)
	first := ""
	if len(steps) > 0 {
		first = steps[0].name
	}
	b, bound := s.names[root]
	switch {
	case root == "":
		return s.referentOfCall(base), 0, ""
	case bound && !b.pair:
		return b.referent, 0, expr.Expr(root)
	case bound && first == "value" && b.value == "":
		return b.referent, 1, expr.Expr(root + ".value")
	case bound && first == "value":
		return b.referent, 1, b.value
	case bound && b.value == "":
		return nil, 0, ""
	case bound && (first == "key" || root == "count"):
		return nil, 1, b.key
	case bound:
		return nil, 0, "{ key = " + b.key + ", value = " + b.value.Branch() + " }"
	case root == "local":
		if found = s.alias(first); found == nil {
			return nil, 0, ""
		}
		return found, 1, expr.Expr("local." + first)
	case root == "module":
		return s.outputHead(steps)
	case root == "data" && len(steps) > 1:
		used, root = 2, "data."+first+"."+steps[1].name
	case root == "resource" && len(steps) > 1: // The prefix is optional.
		used, root = 2, first+"."+steps[1].name
	default:
		used, root = 1, root+"."+first
	}
	if res := s.module.byAddress[root]; res != nil && res.converts() && !s.standsIn(res) {
		return &referent{res, res.repeats()}, used, expr.Expr(res.newAddress())
	}
	return nil, 0, ""
}

func (s scope) referentOfCall(base hclsyntax.Expression) *referent {
	switch n := base.(type) {
	case *hclsyntax.ParenthesesExpr:
		return s.referentOf(n.Expression)
	case *hclsyntax.FunctionCallExpr:
		if !passesOn(n) {
			return nil
		}
		if inner := s.referentOf(n.Args[0]); inner != nil {
			return &referent{inner.resource, n.Name != "one" && n.Name != "element"}
		}
	}
	return nil
}

// alias returns the resource that a local stands for.
func (s scope) alias(name string) *referent {
	m := s.module
	found, known := m.aliases[name]
	if local, declared := m.locals[name]; declared && !known {
		if m.aliases == nil {
			m.aliases = map[string]*referent{}
		}
		m.aliases[name] = nil // For a cycle.
		found = scope{module: m}.referentOf(local.node)
		m.aliases[name] = found
	}
	if found == nil || !found.resource.converts() {
		return nil
	}
	return found
}

// referentOf returns the resource that a whole expression stands for, or nil.
func (s scope) referentOf(node hclsyntax.Expression) *referent {
	base, steps := flatten(node)
	found, used, _ := s.head(base, steps)
	switch rest := steps[used:]; {
	case found == nil || len(rest) == 0:
		return found
	case len(rest) == 1 && (found.many || rest[0].splat):
		return &referent{found.resource, rest[0].splat}
	}
	return nil
}

// elementOf returns the resource whose instances a collection has, or nil.
func (s scope) elementOf(collection hclsyntax.Expression) *referent {
	if found := s.referentOf(collection); found != nil && found.many {
		return &referent{resource: found.resource}
	}
	return nil
}

// chain rewrites a reference to a converted resource or to an iterator.
func (s scope) chain(node, base hclsyntax.Expression, steps []step, followed bool) (expr.Expr, bool) {
	if text, changed := s.readStandIn(base, steps); changed {
		return text, true
	}
	found, used, text := s.head(base, steps)
	rest := steps[used:]
	if found == nil {
		if b := s.names[rootOf(base)]; b.value == "" {
			return "", false
		}
		return text.Operand() + s.stepsText(rest), true
	}
	if text == "" {
		text = s.rewrite(base, true)
	}
	res, marker := found.resource, ""
	switch {
	case len(rest) > 0 && rest[0].splat:
		marker, rest = rest[0].text, rest[1:]
	case len(rest) > 0 && found.many && (res.role() == mapping.GuestPart || res.merged) && !res.readsHAID(rest[1:]):
		rest = rest[1:]
	case len(rest) > 0 && found.many:
		text, rest = text+s.stepsText(rest[:1]), rest[1:]
	}
	if len(rest) == 0 {
		if !followed {
			s.reportWhole(node, res)
		}
		return text + expr.Expr(marker), true
	}
	if marker == "" {
		return s.attribute(node, res, text, rest), true
	}
	const item = "instance"
	each := s.attribute(node, res, item, rest)
	if each == item {
		return text, true
	}
	if suffix, plain := strings.CutPrefix(string(each), item+"."); plain && (marker == "[*]" || !strings.Contains(suffix, "[")) {
		return text + expr.Expr(marker+"."+suffix), true
	}
	return "[for " + item + " in " + text + "[*] : " + each + "]", true
}

func (s scope) reportWhole(node hclsyntax.Expression, res *resource) {
	message := res.address() + " is used as a whole, and its attributes now have other names: check what reads this value"
	if res.module != s.module && res.module.isOutside() && s.module.onlyPassesOn(node.Range()) { // The output of its module is left to do.
		s.report.note(node.Range(), message)
		return
	}
	s.unreadable(node, res, message)
}

// unreadable reports a reference that cannot be converted. A data source then stays as it is.
func (s scope) unreadable(node hclsyntax.Expression, res *resource, message string) {
	if res.data {
		s.run.keep(res, "what is read from it has no counterpart")
	}
	s.report.manual(node.Range(), message, "")
}

// bodyEdits appends the changes to the references in a body that is otherwise left as it is.
func (s scope) bodyEdits(all []edit, body *hclsyntax.Body) []edit {
	for _, attribute := range attributesOf(body) {
		inner := s
		inner.static = attribute.Name == "depends_on" || attribute.Name == "replace_triggered_by"
		if attribute.Name != "ignore_changes" && attribute.Name != "provider" && attribute.Name != "providers" {
			all = inner.edits(all, attribute.Expr, inner.static || attribute.Name == "for_each")
		}
	}
	for _, block := range body.Blocks {
		inner := s
		if over := block.Body.Attributes["for_each"]; block.Type == "dynamic" && len(block.Labels) == 1 && over != nil {
			inner = s.with(iteratorOf(block), binding{pair: true, referent: s.elementOf(over.Expr)})
		}
		all = inner.bodyEdits(all, block.Body)
	}
	return all
}

func iteratorOf(dynamic *hclsyntax.Block) string {
	if attribute := dynamic.Body.Attributes["iterator"]; attribute != nil && hcl.ExprAsKeyword(attribute.Expr) != "" {
		return hcl.ExprAsKeyword(attribute.Expr)
	}
	return dynamic.Labels[0]
}
