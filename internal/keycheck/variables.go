package keycheck

import (
	"slices"

	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// modulesInUse returns the modules that have a block of this provider, or call one that has.
func (c *Config) modulesInUse() []*module {
	all := slices.DeleteFunc(slices.Clone(c.modules), func(m *module) bool { return len(m.ours) == 0 })
	for i := 0; i < len(all); i++ {
		for _, caller := range all[i].callers {
			if !slices.Contains(all, caller.parent) {
				all = append(all, caller.parent)
			}
		}
	}
	return all
}

// checkVariables reports the keys that the CLI drops at the types of a module's variables.
func (c *checker) checkVariables(m *module) {
	in := c.enter(instance{module: m}).in
	for _, block := range m.blocks {
		typ := argument(block, "type")
		if block.Type != "variable" || len(block.Labels) != 1 || typ == nil {
			continue
		}
		for _, value := range c.given(in, block.Labels[0]) {
			inPlace := map[hclsyntax.Expression]bool{}
			addInPlace(inPlace, value.node)
			c.checkType(c.literals(value), typ, "var."+block.Labels[0], inPlace)
		}
	}
}

// checkType compares values with a type. An object that is not written in place may have further
// keys for other readers, so there only a misspelling is reported.
func (c *checker) checkType(values []located, typ hclsyntax.Expression, path string, inPlace map[hclsyntax.Expression]bool) {
	call := callOf(typ, "optional", "map", "list", "set", "object")
	switch {
	case call == nil || len(values) == 0:
	case call.Name == "optional":
		c.checkType(values, call.Args[0], path, inPlace)
	case call.Name != "object":
		c.checkType(distinct(c.elements(values, "")), call.Args[0], path, inPlace)
	default:
		names := keysOf(call.Args[0])
		for _, name := range names {
			if inner := entryOf(call.Args[0], name); callOf(inner, "optional", "map", "list", "set", "object") != nil {
				c.checkType(distinct(c.elements(values, name)), inner, path+"."+name, inPlace)
			}
		}
		for _, each := range values {
			c.checkKeys(each.node, names, path, inPlace[each.node])
		}
	}
}

func (c *checker) checkKeys(node hclsyntax.Expression, names []string, path string, inPlace bool) {
	object, ok := node.(*hclsyntax.ObjectConsExpr)
	if !ok {
		return
	}
	for _, entry := range object.Items {
		name, literal := textOf(entry.KeyExpr)
		c.steps += len(names)
		if c.steps > maxSteps || !literal || slices.Contains(names, name) {
			continue
		}
		meant := misspelled(name, names)
		isTypo := func() bool { return meant != "" && entryOf(object, meant) == nil && !c.isRead(name) }
		if inPlace || isTypo() {
			given := suggestion(name, names)
			c.report(entry.KeyExpr.Range(), Finding{Kind: Dropped, Verdict: c.verdictOn(object, given), Message: dropped("the type of "+path, name) + given.text})
		}
	}
}

// isRead reports whether any reference or type of the configuration has a name.
func (c *checker) isRead(name string) bool {
	if c.readNames == nil {
		c.readNames = c.config.namesInReferences()
	}
	return c.readNames[name]
}

// keysOf returns the literal keys of an object, in order.
func keysOf(node hclsyntax.Expression) []string {
	var names []string
	if object, ok := node.(*hclsyntax.ObjectConsExpr); ok {
		for _, entry := range object.Items {
			if name, literal := textOf(entry.KeyExpr); literal {
				names = append(names, name)
			}
		}
	}
	slices.Sort(names)
	return names
}

// addInPlace adds the objects that are parts of a value and that nothing else can read.
func addInPlace(objects map[hclsyntax.Expression]bool, node hclsyntax.Expression) {
	var parts []hclsyntax.Expression
	switch n := unwrap(node).(type) {
	case *hclsyntax.ObjectConsExpr:
		objects[n] = true
		for _, entry := range n.Items {
			parts = append(parts, entry.ValueExpr)
		}
	case *hclsyntax.TupleConsExpr:
		parts = n.Exprs
	case *hclsyntax.ConditionalExpr:
		parts = append(parts, n.TrueResult, n.FalseResult)
	case *hclsyntax.ForExpr:
		parts = append(parts, n.ValExpr)
	case *hclsyntax.FunctionCallExpr:
		if n.Name == "merge" || n.Name == "concat" {
			parts = n.Args
		}
	}
	for _, part := range parts {
		addInPlace(objects, part)
	}
}
