package convert

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/hcl/v2/ext/typeexpr"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"terraform-provider-proxmox/internal/convert/expr"
	"terraform-provider-proxmox/internal/convert/mapping"
)

// carried is what a value may have at a path: the id of a snippet or, if snippet is nil, anything else.
type carried struct {
	path    []string
	snippet *resource
	// inResource is set while the id is still an attribute of the snippet's resource.
	inResource bool
	// inISO has the files of the content type iso from which it is computed, with nil for one that a text names.
	inISO []*resource
	// isDescription is set for what an output says about the file, which no text replaces.
	isDescription bool
}

// cargo is all that a value may have, apart from null and "".
type cargo []carried

// maxCargo and maxCargoPath end the search in values that branch widely.
const maxCargo, maxCargoPath = 1 << 16, 8

func anythingElse() cargo { return cargo{{}} }

// below returns the cargo of a collection that has c under a key.
func (c cargo) below(key string) cargo {
	all := slices.Clone(c)
	for i := range all {
		all[i].path = append([]string{key}, all[i].path...)
		if all[i].snippet == nil { // A shorter path stands for all that is below it.
			all[i].path = all[i].path[:min(len(all[i].path), maxCargoPath)]
		}
	}
	return all
}

// distinct returns the cargo without repetitions.
func (c cargo) distinct() cargo {
	type key struct {
		path                      string
		snippet                   *resource
		inResource, isDescription bool
	}
	var all cargo
	seen := map[key]int{}
	for _, each := range c {
		k := key{strconv.Itoa(len(each.path)) + strings.Join(each.path, "\x00"), each.snippet, each.inResource, each.isDescription}
		if i, repeated := seen[k]; !repeated {
			seen[k], all = len(all), append(all, each)
		} else if len(each.inISO) > 0 {
			all[i].inISO = cargo{all[i], each}.filesInISO()
		}
	}
	return all
}

// at returns the cargo of the element with a key.
func (c cargo) at(key string) cargo {
	var all cargo
	for _, each := range c {
		switch {
		case len(each.path) == 0:
			all = append(all, each)
		case each.inResource && len(each.path) == 1 && key != "id":
			all = append(all, cargo{each}.stay("more than its id is read")...)
		case key == anyKey || each.path[0] == anyKey || each.path[0] == key:
			all = append(all, carried{each.path[1:], each.snippet, each.inResource && len(each.path) > 1, each.inISO, each.isDescription})
		}
	}
	return all
}

// stay leaves the snippets with bpg, and returns the cargo of what is computed from them.
func (c cargo) stay(why string) cargo {
	for _, each := range c {
		if each.snippet != nil {
			each.snippet.staySnippet(why)
		}
	}
	return cargo{{inISO: c.filesInISO()}}
}

// flow follows the ids of snippets through a module's expressions. A text can take the place of an
// id that is only passed on, so any other use leaves the snippet with bpg. It also follows files in iso/.
type flow struct {
	module *module
	// names are loop variables, iterators of dynamic blocks, and `each`.
	names map[string]cargo
	// describesFiles is set in an output that describes the snippets it names, and isShown in a root module's output.
	describesFiles, isShown bool
}

// namedCargo is that of a local, variable or output.
type namedCargo struct {
	cargo          cargo
	done, isCyclic bool
}

func (f flow) with(name string, value cargo) flow {
	names := map[string]cargo{}
	maps.Copy(names, f.names)
	names[name] = value
	f.names = names
	return f
}

// repeating binds a name to the keys and values of a block's for_each, if it has one.
func (f flow) repeating(name string, body *hclsyntax.Body) flow {
	over := body.Attributes["for_each"]
	if over == nil {
		return f
	}
	return f.with(name, append(f.trace(over.Expr).at(anyKey).below("value"), anythingElse().below("key")...))
}

// consume is for expressions whose values matter.
func (f flow) consume(nodes ...hclsyntax.Expression) cargo {
	var all cargo
	for _, node := range nodes {
		if node != nil {
			all = append(all, f.trace(node).stay(usedAt(node))...)
		}
	}
	return cargo{{inISO: all.filesInISO()}}
}

// of returns what one of several expressions may have.
func (f flow) of(nodes ...hclsyntax.Expression) cargo {
	var all cargo
	for _, node := range nodes {
		found := f.trace(node)
		if len(found) > maxCargo || slices.ContainsFunc(found, func(each carried) bool { return each.inResource }) {
			found = found.stay(usedAt(node))
		}
		all = append(all, found...)
	}
	if len(nodes) > 1 {
		return all.distinct()
	}
	return all
}

// trace is [flow.of] where a snippet's resource may be named as a whole.
func (f flow) trace(node hclsyntax.Expression) cargo {
	node = expr.Unwrap(node)
	if base, steps := flatten(node); len(steps) > 0 || rootOf(base) != "" {
		return f.chain(base, steps)
	}
	switch n := node.(type) {
	case *hclsyntax.LiteralValueExpr, *hclsyntax.TemplateExpr:
		if value, constant := expr.Evaluate(n, nil); constant {
			return cargoOfConstant(value)
		}
	case *hclsyntax.ConditionalExpr:
		f.consume(n.Condition)
		return f.of(n.TrueResult, n.FalseResult)
	case *hclsyntax.BinaryOpExpr:
		if value, constant := expr.Evaluate(n.RHS, nil); constant && isEmptyText(value) {
			f.module.recordComparison(n, f.of(n.LHS)) // A text is set if its id was.
			return anythingElse()
		}
	case *hclsyntax.TupleConsExpr:
		return f.of(n.Exprs...).below(anyKey)
	case *hclsyntax.ObjectConsExpr:
		var all cargo
		for _, entry := range n.Items {
			key, literal := keyOf(entry)
			if !literal {
				f.consume(entry.KeyExpr)
				key = anyKey
			}
			all = append(all, f.of(entry.ValueExpr).below(key)...)
		}
		return all.distinct()
	case *hclsyntax.ForExpr:
		inner := f.with(n.KeyVar, anythingElse()).with(n.ValVar, f.trace(n.CollExpr).at(anyKey))
		inner.consume(n.KeyExpr, n.CondExpr)
		if n.Group {
			return inner.consume(n.ValExpr)
		}
		return inner.of(n.ValExpr).below(anyKey)
	case *hclsyntax.FunctionCallExpr:
		return f.result(n)
	}
	return f.consume(expr.Children(node)...)
}

func (f flow) result(call *hclsyntax.FunctionCallExpr) cargo {
	if len(call.Args) == 0 || call.ExpandFinal {
		return f.consume(call.Args...)
	}
	first, rest := call.Args[0], call.Args[1:]
	switch call.Name {
	case "coalesce":
		return f.of(call.Args...).sensitiveAsAWhole(call.Name)
	case "try", "merge", "concat", "tolist", "tomap":
		return f.of(call.Args...)
	case "values":
		return f.of(first).at(anyKey).below(anyKey)
	case "one":
		return f.of(call.Args...).at(anyKey).sensitiveAsAWhole(call.Name)
	case "element":
		f.consume(rest...)
		return f.of(first).at(anyKey)
	case "lookup":
		if len(rest) > 0 {
			return append(f.of(first).at(f.key(step{key: rest[0]})), f.of(rest[1:]...)...).distinct()
		}
	case "length", "keys":
		isText := func(each carried) bool { return each.snippet != nil && len(each.path) == 0 }
		if all := f.trace(first); slices.ContainsFunc(all, isText) {
			all.stay(usedAt(call))
		}
		return anythingElse()
	}
	return f.consume(call.Args...)
}

// key returns the key that a step selects.
func (f flow) key(selects step) string {
	if selects.key == nil {
		return selects.name
	}
	if key := textOf(selects.key); key != "" {
		return key
	}
	f.consume(selects.key)
	return anyKey
}

func (f flow) chain(base hclsyntax.Expression, steps []step) cargo {
	all, used := f.head(base, steps)
	if f.isShown {
		all = all.withoutDescriptions()
	}
	isList := false
	for _, each := range steps[used:] {
		switch {
		case !each.splat:
			all = all.at(f.key(each))
		case len(all) == 1 && all[0].inResource && all[0].path[0] == anyKey:
			all, isList = all.at(anyKey), true
		default: // A splat may also wrap a value that is no list.
			all = all.stay(usedAt(base))
		}
	}
	if isList {
		return all.below(anyKey)
	}
	return all
}

// head returns the cargo of the start of a chain, and the number of steps that belong to it.
func (f flow) head(base hclsyntax.Expression, steps []step) (cargo, int) {
	m, root := f.module, rootOf(base)
	reference, isReference := base.(*hclsyntax.ScopeTraversalExpr)
	switch bound, isBound := f.names[root]; {
	case !isReference:
		return f.of(base), 0
	case isBound:
		return bound, 0
	case len(steps) == 0:
	case root == "local" && m.locals[steps[0].name].node != nil:
		return m.cargoOf("local."+steps[0].name, func() cargo { return flow{module: m}.of(m.locals[steps[0].name].node) }), 1
	case root == "var" && m.variables[steps[0].name].node != nil:
		return m.cargoOfVariable(m.variables[steps[0].name].node), 1
	case root == "module":
		return m.cargoOfCall(steps), 1
	}
	snippet := m.resourceOf(reference.Traversal)
	if snippet == nil || snippet.typ != &mapping.SnippetText || f.describesFiles {
		return cargoOfFile(snippet, snippet.mayStayInISO()), 0
	}
	all := cargo{{path: []string{"id"}, snippet: snippet, inResource: true}}
	if snippet.repeats() {
		all = all.below(anyKey)
	}
	if root == "resource" {
		return all, 2
	}
	return all, 1
}

// cargoOf computes the cargo of a name once.
func (m *module) cargoOf(name string, compute func() cargo) cargo {
	if known := m.cargoes[name]; known != nil {
		known.isCyclic = known.isCyclic || !known.done
		return known.cargo
	}
	if m.cargoes == nil {
		m.cargoes = map[string]*namedCargo{}
	}
	named := &namedCargo{cargo: anythingElse()}
	m.cargoes[name] = named
	named.cargo, named.done = compute(), true
	if named.isCyclic {
		named.cargo.stay("its id is in " + name + ", which depends on itself")
	}
	return named.cargo
}

// cargoOfCall returns the cargo of a module block, with the outputs that the steps may select.
func (m *module) cargoOfCall(steps []step) cargo {
	child, selected, _ := m.outputOf(steps)
	if child == nil {
		return anythingElse()
	}
	var all cargo
	for _, name := range slices.Sorted(maps.Keys(child.outputs)) {
		if selected == "" || selected == name {
			all = append(all, child.cargoOfOutput(name).below(name)...)
		}
	}
	if _, repeat := repetitionOf(m.calls[steps[0].name].block.Body); repeat != nil {
		return all.below(anyKey)
	}
	return all
}

// cargoOfVariable returns what a variable's defaults and the module's callers give it.
func (m *module) cargoOfVariable(variable *hclsyntax.Block) cargo {
	name, declared := variable.Labels[0], declarationOf(variable)
	return m.cargoOf("var."+name, func() cargo {
		all := cargoOfDefaults(declared.defaults)
		if fallback := variable.Body.Attributes["default"]; fallback != nil {
			all = append(all, flow{module: m}.of(fallback.Expr)...)
		}
		for _, caller := range m.callers {
			if given := caller.block.Body.Attributes[name]; given != nil {
				all = append(all, flow{module: caller.parent}.repeating("each", caller.block.Body).of(given.Expr)...)
			}
		}
		switch {
		case m.isRoot() || m.isOutside():
			all.stay(m.sharedWithOthers())
			return append(all, anythingElse()...)
		case slices.ContainsFunc(all, func(each carried) bool { return each.snippet != nil && declared.hasSetOn(each.path) }):
			return all.stay("its id is in a set in var." + name + ", whose order and keys depend on it")
		}
		return all
	})
}

// hasSetOn reports whether a path leads through a set.
func (d declaration) hasSetOn(path []string) bool {
	for i := range path {
		if part, exists := d.at(path[:i]); exists && part.typ.IsSetType() {
			return true
		}
	}
	return false
}

func cargoOfDefaults(defaults *typeexpr.Defaults) cargo {
	if defaults == nil {
		return nil
	}
	all := cargoOfConstant(cty.ObjectVal(defaults.DefaultValues))
	for key, child := range defaults.Children {
		if !defaults.Type.IsObjectType() {
			key = anyKey
		}
		all = append(all, cargoOfDefaults(child).below(key)...)
	}
	return all
}

func cargoOfConstant(value cty.Value) cargo {
	switch {
	case isEmptyText(value):
		return nil
	case !value.CanIterateElements():
		text, _ := expr.TextOf(value)
		return cargoOfFile(nil, strings.Contains(text, ":iso/"))
	}
	var all cargo
	for key, element := range value.Elements() {
		name := anyKey
		if value.Type().IsObjectType() {
			name = key.AsString()
		}
		all = append(all, cargoOfConstant(element).below(name)...)
	}
	return all
}
