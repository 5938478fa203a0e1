package keycheck

import (
	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

// instance is a module as one call sees it. Without a call, its variables have the values of all.
type instance struct {
	module *module
	call   *call
	parent *instance
}

// environment binds a loop variable, or `each`, to the collection whose elements it takes.
type environment struct {
	in         *instance
	outer      *environment
	name       string
	collection hclsyntax.Expression
}

// enter returns the names at the top of a module.
func (t *tracer) enter(in instance) *environment {
	if t.instances[in] == nil {
		t.instances[in] = &in
	}
	return &environment{in: t.instances[in]}
}

func (e *environment) bind(name string, collection hclsyntax.Expression) *environment {
	return &environment{in: e.in, outer: e, name: name, collection: collection}
}

func (e *environment) inLoop(loop *hclsyntax.ForExpr) *environment {
	return e.bind(loop.KeyVar, nil).bind(loop.ValVar, loop.CollExpr)
}

func (e *environment) inBlock(block *hclsyntax.Block) *environment {
	return e.bind("each", argument(block, "for_each"))
}

// reference traces the start of a reference, and returns the remaining steps.
func (t *tracer) reference(steps hcl.Traversal, env *environment) ([]located, hcl.Traversal) {
	root := steps.RootName()
	for scope := env; scope != nil; scope = scope.outer {
		switch {
		case scope.name != root:
		case root != "each":
			return t.elements(t.union(scope.outer, scope.collection), ""), steps[1:]
		case len(steps) > 1 && stepName(steps[1]) == "value":
			return t.elements(t.union(scope.outer, scope.collection), ""), steps[2:]
		}
	}
	if len(steps) < 2 {
		return nil, nil
	}
	top, name := &environment{in: env.in}, stepName(steps[1])
	switch root {
	case "local":
		return t.union(top, env.in.module.locals[name]), steps[2:]
	case "var":
		return t.variable(top, name), steps[2:]
	case "module":
		return t.outputs(env.in, name), steps[2:]
	case "data", "ephemeral":
		if len(steps) < 3 {
			return nil, nil
		}
		return attributesOf(top, blockName{root, name, stepName(steps[2])}), steps[3:]
	}
	return attributesOf(top, blockName{"resource", root, name}), steps[2:]
}

func (t *tracer) variable(top *environment, name string) []located {
	variable := top.in.module.named[blockName{kind: "variable", first: name}]
	if variable == nil {
		return nil
	}
	typ := argument(variable, "type")
	all := t.union(top, typ)
	if decidesKeys(typ) {
		return all
	}
	all = append(all, t.union(top, argument(variable, "default"))...)
	for _, value := range t.given(top.in, name) {
		all = append(all, t.literals(value)...)
	}
	return all
}

// decidesKeys reports whether a type has objects, and leaves no value open.
func decidesKeys(typ hclsyntax.Expression) bool {
	for collection := callOf(typ, "map", "list", "set"); collection != nil; collection = callOf(typ, "map", "list", "set") {
		typ = collection.Args[0]
	}
	return callOf(typ, "object") != nil && !mentions(typ, "any")
}

// given returns the values that module blocks and variable files give to a variable.
func (t *tracer) given(in *instance, name string) []located {
	if in.call != nil {
		return []located{{argument(in.call.block, name), t.enter(*in.parent).inBlock(in.call.block)}}
	}
	var all []located
	for _, caller := range in.module.callers {
		all = append(all, located{argument(caller.block, name), t.enter(instance{module: caller.parent}).inBlock(caller.block)})
	}
	for _, body := range t.config.values {
		if attribute := body.Attributes[name]; attribute != nil && in.module == t.config.modules[0] {
			all = append(all, located{attribute.Expr, t.enter(*in)})
		}
	}
	return all
}

// outputs returns a module call as an object of its outputs.
func (t *tracer) outputs(parent *instance, name string) []located {
	called := parent.module.calls[name]
	if called == nil {
		return nil
	}
	object := &hclsyntax.ObjectConsExpr{}
	t.steps += len(called.child.blocks)
	for _, block := range called.child.blocks {
		if value := argument(block, "value"); block.Type == "output" && len(block.Labels) == 1 && value != nil {
			key := &hclsyntax.LiteralValueExpr{Val: cty.StringVal(block.Labels[0]), SrcRange: block.LabelRanges[0]}
			object.Items = append(object.Items, hclsyntax.ObjectConsItem{KeyExpr: key, ValueExpr: value})
		}
	}
	all := []located{{object, t.enter(instance{called.child, called, parent})}}
	if isRepeated(called.block) {
		return listsOf(all)
	}
	return all
}
