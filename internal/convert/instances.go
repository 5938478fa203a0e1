package convert

import (
	"regexp"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"terraform-provider-proxmox/internal/convert/expr"
	"terraform-provider-proxmox/internal/convert/mapping"
)

// instances is a resource's count or for_each as an expression. Its scope is that of one instance.
type instances struct {
	repetition
	scope scope
	// key is the variable with each.key, and "" without for_each.
	key expr.Expr
}

// instancesOf returns the instances of the resource to which the scope belongs.
func (s scope) instancesOf(res *resource) instances {
	unusedName := func(name string) expr.Expr {
		for regexp.MustCompile(`(^|[^.\w])` + name + `\b`).MatchString(res.file.source(res.block.Body.SrcRange)) {
			name = "each_" + name
		}
		return expr.Expr(name)
	}
	all := instances{condition: expr.True, scope: s}
	switch kind, repeat := repetitionOf(res.block.Body); {
	case repeat == nil:
	case kind == "for_each":
		key, value := unusedName("key"), unusedName("value")
		all.key, all.variables, all.over = key, string(key+", "+value), s.rewrite(repeat.Expr, true)
		all.scope = s.with("each", binding{pair: true, key: key, value: value, referent: s.names["each"].referent})
		all.scope.frame = s.frame.loop(frame{key: string(key), value: string(value), collection: repeat.Expr})
	case res.isOptional(repeat.Expr):
		condition, then, _, _ := s.text(repeat.Expr).Branches()
		if all.condition = condition; then == "0" {
			all.condition = expr.Not(condition)
		}
		all.scope = s.with("count", binding{pair: true, key: "0", value: "0"})
	default:
		index := unusedName("i")
		all.variables, all.over = string(index), expr.Call("range", s.text(repeat.Expr))
		all.scope = s.with("count", binding{pair: true, key: index, value: index})
	}
	return all
}

// collect returns a value for each instance, in a collection that is indexed as the resource was.
func (i instances) collect(value expr.Expr) expr.Expr {
	line := expr.Expr(strings.TrimSuffix(string(value), "\n"))
	switch {
	case !i.scope.owner.repeats():
		return value
	case i.key != "":
		return "{\n" + i.head() + i.key + " => " + line + "\n}"
	case i.over != "":
		return "[\n" + i.head() + line + "\n]"
	}
	return expr.If(i.condition, "["+value+"]", "[]")
}

// merge returns the attributes that all instances add up to, from those of one. In a loop they are maps.
func (i instances) merge(one *node) *node {
	all := &node{remarks: one.remarks}
	for _, name := range one.keys {
		child := one.children[name]
		target := all.at(child.position, name)
		target.comments = child.comments
		switch {
		case name == "scope" || i.over == "" && i.condition == expr.True:
			*target = *child
		case i.over != "":
			for _, key := range child.keys {
				entry := child.children[key]
				target.comments = append(target.comments, entry.comments...)
				target.merge(nil, i.entries(key, entry.render()))
			}
		case child.isObject():
			target.merged, target.present = []mergedObject{{value: expr.If(i.condition, child.render(), expr.Null)}}, []expr.Expr{i.condition}
		default:
			target.value = expr.If(i.condition, child.render(), expr.Null)
		}
	}
	return all
}

// entries returns a map with an entry for each instance whose value is not null.
func (i instances) entries(key string, value expr.Expr) expr.Expr {
	name := expr.String(key)
	if !hclsyntax.ValidIdentifier(key) {
		name = expr.Cut(key, expr.Unwrap(expr.Expr(key).Parse()))
	}
	i.condition = expr.Form(`$ != null`).Fill(i.scope.frame.facts(), func(string) expr.Expr { return value })
	return "{\n" + i.head() + name.Branch() + " => " + value.Branch() + i.filter() + "\n}"
}

// A resource whose instances no longer exist as such gets a stand-in, if something reads them: a
// local with their arguments under the old names.

// standsIn reports whether a reference to a resource, which may be nil, reads its stand-in here.
func (s scope) standsIn(res *resource) bool {
	return res != nil && res.converts() && !s.static && (res.isMergedEntry() || s.describesFiles && res.role() == mapping.Snippet)
}

// readStandIn rewrites a reference to a resource that has a stand-in.
func (s scope) readStandIn(base hclsyntax.Expression, steps []step) (expr.Expr, bool) {
	reference, isReference := base.(*hclsyntax.ScopeTraversalExpr)
	if !isReference || !s.standsIn(s.module.resourceOf(reference.Traversal)) {
		return "", false
	}
	res := s.module.resourceOf(reference.Traversal)
	if res.standIn == "" {
		res.standIn, s.run.again = s.module.freeName("local", res.block.Labels[1]+"_"+res.typ.From), true
	}
	s.awaitFirewall(res)
	if rootOf(base) == "resource" {
		steps = steps[1:]
	}
	if res.isMergedEntry() && len(steps) > 2 && steps[2].name != "id" && res.block.Body.Attributes[steps[2].name] == nil {
		s.unreadable(base, res, steps[2].name+" of "+res.address()+" has no counterpart"+rewriteByHand)
	}
	return expr.Expr("local."+res.standIn) + s.stepsText(steps[1:]), true
}

// standInOf returns the line of a resource's stand-in, or "" if it needs none.
func (s scope) standInOf(res *resource) string {
	if res.standIn == "" {
		return ""
	}
	all, object := s.instancesOf(res), &node{}
	argument := func(name string) expr.Expr {
		if attribute := res.block.Body.Attributes[name]; attribute != nil {
			return all.scope.text(attribute.Expr)
		}
		return ""
	}
	id := argument("name")
	if res.role() == mapping.Snippet {
		name := all.scope.fileName(res)
		id = expr.Concat(argument("datastore_id"), `":snippets/"`, name)
		object.at(last, "file_name").set(name, false)
	}
	object.at(0, "id").set(id, false)
	for _, name := range []string{"name", "cidr", "comment", "content_type", "datastore_id", "node_name", "vm_id", "container_id"} {
		if value := argument(name); value != "" && (name == "name" || s.run.readsAttribute(name)) {
			object.at(last, name).set(value, false)
		}
	}
	return res.standIn + " = " + string(all.collect(object.render()))
}

// standInBlock is [scope.standInOf] as a block to put before another.
func (s scope) standInBlock(res *resource) string {
	if res.standIn == "" {
		return ""
	}
	return expr.Format(renderBlock("locals", s.standInOf(res)), nil) + "\n\n"
}
