package keycheck

import (
	"slices"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// attributeValue is the value of one of this provider's blocks, or of a nested attribute in it.
type attributeValue struct {
	hclsyntax.LiteralValueExpr
	path      string
	attribute Attribute
}

// attributesOf returns the value of a block, if it is this provider's.
func attributesOf(top *environment, name blockName) []located {
	block := top.in.module.named[name]
	object := top.in.module.ours[block]
	if object == nil {
		return nil
	}
	return []located{{&attributeValue{path: name.first, attribute: Attribute{Nested: object, Collection: isRepeated(block)}}, top}}
}

// element returns an element or a nested attribute, or nil.
func (v *attributeValue) element(key string) *attributeValue {
	if v.attribute.Collection {
		return &attributeValue{path: v.path, attribute: Attribute{Nested: v.attribute.Nested}}
	}
	if inner := v.attribute.Nested[key]; inner.Nested != nil {
		return &attributeValue{path: v.path + "." + key, attribute: inner}
	}
	return nil
}

// reads is a walk over a block that finds references to decoys, which are always null, and to keys
// that an attribute drops.
type reads struct {
	*checker
	env *environment
	// loops has the loop around each expression that sees the loop's variables.
	loops map[hclsyntax.Node]*hclsyntax.ForExpr
}

func (c *checker) findReads(env *environment, block *hclsyntax.Block) {
	if object := env.in.module.ours[block]; object != nil {
		env = env.bind("self", &attributeValue{path: nameOf(block).first, attribute: Attribute{Nested: object, Collection: true}})
	}
	_ = hclsyntax.Walk(block.Body, &reads{checker: c, env: env})
}

func (r *reads) Enter(node hclsyntax.Node) hcl.Diagnostics {
	switch n := node.(type) {
	case hclsyntax.ChildScope:
		r.env = r.env.inLoop(r.loops[n.Expr])
	case *hclsyntax.ForExpr:
		if r.loops == nil {
			r.loops = map[hclsyntax.Node]*hclsyntax.ForExpr{}
		}
		r.loops[n.KeyExpr], r.loops[n.ValExpr], r.loops[n.CondExpr] = n, n, n
	case *hclsyntax.SplatExpr:
		r.union(r.env, n) // This binds its item.
	case *hclsyntax.ScopeTraversalExpr:
		if r.isWorthTracing(n.Traversal) {
			r.checkSteps(r.reference(n.Traversal, r.env))
		}
	case *hclsyntax.RelativeTraversalExpr:
		if r.isWorthTracing(n.Traversal) {
			r.checkSteps(r.union(r.env, n.Source), n.Traversal)
		}
	case *hclsyntax.FunctionCallExpr:
		if n.Name == "lookup" && len(n.Args) > 1 {
			key, _ := textOf(n.Args[1])
			r.checkSteps(r.union(r.env, n.Args[0]), hcl.Traversal{hcl.TraverseAttr{Name: key, SrcRange: n.Args[1].Range()}})
		}
	}
	return nil
}

func (r *reads) Exit(node hclsyntax.Node) hcl.Diagnostics {
	if _, leavesLoop := node.(hclsyntax.ChildScope); leavesLoop {
		r.env = r.env.outer.outer
	}
	return nil
}

// isWorthTracing spares most references the tracing. A decoy counts only at the end, because reading
// into a null is an error of the CLI.
func (r *reads) isWorthTracing(steps hcl.Traversal) bool {
	return r.decoyNames[stepName(steps[len(steps)-1])] ||
		slices.ContainsFunc(steps, func(step hcl.Traverser) bool { return r.droppedNames[stepName(step)] })
}

// markUsed records that a reference reads a key of some objects.
func (r *reads) markUsed(objects []located, key string) {
	for _, each := range objects {
		object, ok := each.node.(*hclsyntax.ObjectConsExpr)
		if !ok {
			continue
		}
		for _, entry := range object.Items {
			if name, _ := textOf(entry.KeyExpr); name == key {
				r.usedKeys[entry.KeyExpr.Range()] = true
			}
		}
	}
}

func (r *reads) checkSteps(values []located, steps hcl.Traversal) {
	if len(steps) == 0 {
		return
	}
	for i, step := range steps {
		if name := stepName(step); r.droppedNames[name] {
			r.markUsed(r.follow(values, steps[:i]), name)
		}
	}
	last := steps[len(steps)-1]
	name, message := stepName(last), ""
	for _, each := range r.follow(values, steps[:len(steps)-1]) {
		value, ours := each.node.(*attributeValue)
		switch {
		case ours && !value.attribute.Collection && value.attribute.Nested[name].Decoy != "":
			message = value.path + "." + name + " is always null: " + value.attribute.Nested[name].Decoy
		case ours || entryOf(each.node, name) != nil: // The name may have a value.
			return
		}
	}
	if message != "" {
		r.report(last.SourceRange(), Finding{Kind: ReadsDecoy, Message: message})
	}
}

// addDecoyNames adds the names of the decoys in an object, at any depth.
func (o Object) addDecoyNames(names map[string]bool) {
	for name, attribute := range o {
		if attribute.Decoy != "" {
			names[name] = true
		}
		attribute.Nested.addDecoyNames(names)
	}
}

// namesInReferences returns the names that references select, and those that types declare.
func (c *Config) namesInReferences() map[string]bool {
	names := map[string]bool{}
	visit := func(node hclsyntax.Node) hcl.Diagnostics {
		var steps hcl.Traversal
		switch n := node.(type) {
		case *hclsyntax.ScopeTraversalExpr:
			steps = n.Traversal[1:]
		case *hclsyntax.RelativeTraversalExpr:
			steps = n.Traversal
		case *hclsyntax.FunctionCallExpr:
			if n.Name == "lookup" && len(n.Args) > 1 {
				key, _ := textOf(n.Args[1])
				names[key] = true
			} else if callOf(n, "object") != nil {
				for _, key := range keysOf(n.Args[0]) {
					names[key] = true
				}
			}
		}
		for _, step := range steps {
			names[stepName(step)] = true
		}
		return nil
	}
	for _, m := range c.modules {
		for _, block := range m.blocks {
			_ = hclsyntax.VisitAll(block.Body, visit)
		}
	}
	return names
}
