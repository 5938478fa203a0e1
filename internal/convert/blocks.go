package convert

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"terraform-provider-proxmox/internal/convert/expr"
	"terraform-provider-proxmox/internal/convert/mapping"
)

// repetition is how often a block occurs: once if condition holds or, if over is set, for each
// element for which it holds.
type repetition struct {
	condition expr.Expr
	over      expr.Expr
	variables string
}

// head returns the start of a for expression, and filter its end.
func (r repetition) head() expr.Expr {
	return "for " + expr.Expr(r.variables) + " in " + r.over.Branch() + " : "
}

func (r repetition) filter() expr.Expr {
	if r.condition == expr.True {
		return ""
	}
	return " if " + r.condition
}

// occurs returns the condition that the block occurs at all.
func (r repetition) occurs() expr.Expr {
	switch {
	case r.over == "":
		return r.condition
	case r.condition == expr.True:
		return expr.Call("length", r.over) + " > 0"
	}
	return "anytrue([" + r.head() + r.condition + "])"
}

// counter counts the blocks before the current one.
type counter struct {
	static  int
	dynamic []expr.Expr
}

func (c counter) plus(index expr.Expr) expr.Expr {
	var terms []expr.Expr
	if c.static > 0 || len(c.dynamic) == 0 && index == "" {
		terms = append(terms, expr.Expr(strconv.Itoa(c.static)))
	}
	if terms = append(terms, c.dynamic...); index != "" {
		terms = append(terms, index)
	}
	return expr.Join(terms, " + ")
}

// converted is the result of one block: its attributes, and its key or, in a list, its element.
type converted struct {
	repetition
	tree *node
	key  expr.Expr
}

// blocks converts the blocks that a row matches.
func (t translation) blocks(row mapping.Row, out *node) {
	var count counter
	var elements elements
	implied := row.Implied && t.applies(row.Scope) != expr.False
	if implied && row.Shape != mapping.List {
		t.imply(row, out)
	}
	for _, each := range t.body.items {
		number, ok := row.Match(each.name)
		if !ok {
			continue
		}
		blocks, ok := each.asBlocks()
		if !ok {
			blocks, ok = t.spread(row, each)
		}
		if !ok {
			continue
		}
		each.used = each.used || each.value != nil
		for _, block := range blocks {
			inner := t.matching(each.name, number)
			if result := inner.block(row, block, &count); result.condition != expr.False {
				inner.place(row, block, result, out, &elements)
			}
		}
	}
	if row.Shape == mapping.List && (len(elements.parts) > 0 || len(elements.literal) > 0 || implied) {
		out.at(t.at.End.Byte, t.pathOf(row.To)...).set(elements.render(), false)
	}
}

// spread returns a computed object as a block with an argument for each attribute, if the row only renames them.
func (t translation) spread(row mapping.Row, object *item) ([]*item, bool) {
	var names []string
	for _, inner := range row.Rows {
		if inner.Shape != mapping.Argument || !inner.Copies() {
			return nil, false
		}
		names = append(names, inner.From)
	}
	typ := t.facts().Type(object.value)
	if row.Shape != mapping.Single || row.When != nil || row.If != "" || typ.IsListType() || typ.IsTupleType() {
		return nil, false
	}
	form := "try($.%s, null)"
	if typ.IsObjectType() {
		names, form = slices.Sorted(maps.Keys(typ.AttributeTypes())), "$.%s"
	}
	var items []*item
	for _, name := range names {
		items = append(items, &item{name: name, at: object.at, value: object.value, field: expr.Form(fmt.Sprintf(form, name))})
	}
	object.blocks = []*item{{name: object.name, at: object.at, comments: object.takeComments(), content: newBody(items), whole: object.value}}
	return object.blocks, true
}

// imply writes the defaults of a block that is omitted, or is dynamic and so may not occur. If it
// does, its values replace them.
func (t translation) imply(row mapping.Row, out *node) {
	for _, each := range t.body.items {
		switch _, ok := row.Match(each.name); {
		case !ok || isNull(each.value):
		case each.over == nil:
			return
		default:
			t.replacing = each.content
		}
	}
	block := &item{name: row.From, at: t.at, content: newBody(nil)}
	inner := t
	inner.cloned = expr.False
	result := inner.block(row, block, &counter{})
	result.condition, block.at.Start.Byte = t.applies(row.Scope), last
	t.place(row, block, result, out, nil)
}

// block converts one block, static or dynamic, and counts it.
func (t translation) block(row mapping.Row, block *item, count *counter) converted {
	before := *count
	if block.over == nil {
		count.static++
		return t.content(row, block, before.plus(""))
	}
	t.offer(block.name, t.rewrite(block.over, true))
	outer := t
	t.optional, t.loops = true, append(slices.Clone(t.loops), block.over)
	if condition, element := t.zeroOrOne(block.over); element != nil {
		outer.offer("has_"+block.name, condition)
		count.dynamic = append(count.dynamic, "("+expr.If(condition, "1", "0")+")")
		t.scope = t.with(block.iterator, binding{pair: true, key: "0", value: t.text(element)})
		t.frame = t.frame.assuming(condition.Parse(), false)
		first, firstWatched := len(t.preconditions), len(t.watched)
		result := t.content(row, block, before.plus(""))
		result.condition = expr.If(condition, result.condition, expr.False) // Before Terraform 1.12, && evaluates both sides.
		t.limitPreconditions(first, func(holds expr.Expr) expr.Expr { return expr.If(condition, holds, expr.True) })
		t.limitWatched(firstWatched, func(value expr.Expr) expr.Expr { return expr.If(condition, value, expr.Null) })
		return result
	}
	count.dynamic = append(count.dynamic, expr.Call("length", t.rewrite(block.over, true)))
	return t.loop(row, block, before)
}

// loop converts a dynamic block that may occur any number of times.
func (t translation) loop(row mapping.Row, block *item, before counter) converted {
	name, over, first := expr.Expr(block.iterator), t.rewrite(block.over, true), len(t.preconditions)
	key, index := name+"_key", name+"_index"
	restoreComments, firstWatched := block.saveComments(), len(t.watched)
	with := func(in frame, key, value, index expr.Expr) (converted, string) {
		restoreComments()
		inner := t
		t.preconditions, t.watched, in.collection = t.preconditions[:first], t.watched[:firstWatched], over.Parse()
		inner.scope = t.with(block.iterator, binding{pair: true, key: key, value: value, referent: t.elementOf(block.over)})
		inner.frame = t.frame.loop(in)
		result := inner.content(row, block, before.plus(index))
		return result, fmt.Sprint(result.key, result.condition, result.tree.render(), t.preconditions[first:])
	}
	result, text := with(frame{value: string(name), key: string(key)}, key, name, index)
	usesKey, usesIndex := strings.Contains(text, string(key)), strings.Contains(text, string(index))
	isList := t.facts().Type(over.Parse()).Equals(expr.List)
	if !wordI.MatchString(t.file.source(block.at) + text) {
		index = "i"
	}
	variables := index + ", " + name
	switch {
	case !usesKey && !usesIndex:
		variables = name
	case isList:
		result, _ = with(frame{value: string(name), key: string(index)}, index, name, index)
	case !usesIndex:
		variables = key + ", " + name
	case usesKey:
		result, _ = with(frame{pair: string(name)}, name+".key", name+".value", index)
		over = "[for key, value in " + over.Branch() + " : { key = key, value = value }]"
	default:
		result, _ = with(frame{value: string(name)}, key, name, index)
		over = t.listOf(over)
	}
	result.variables, result.over = string(variables), over
	t.limitPreconditions(first, func(holds expr.Expr) expr.Expr { return "alltrue([" + result.head() + holds + result.filter() + "])" })
	t.limitWatched(firstWatched, func(value expr.Expr) expr.Expr { return "[" + result.head() + value.Branch() + "]" })
	return result
}

// listOf returns the elements of a collection as a list.
func (t translation) listOf(collection expr.Expr) expr.Expr {
	if t.facts().Type(collection.Parse()).IsMapType() {
		return expr.Call("values", collection)
	}
	return "[for value in " + collection.Branch() + " : value]"
}

var wordI = regexp.MustCompile(`\bi\b`)

// zeroOrOne recognizes `condition ? [element] : []`.
func (t translation) zeroOrOne(over hclsyntax.Expression) (condition expr.Expr, element hclsyntax.Expression) {
	choice, ok := expr.Unwrap(over).(*hclsyntax.ConditionalExpr)
	if !ok {
		return "", nil
	}
	then, isTuple := expr.Unwrap(choice.TrueResult).(*hclsyntax.TupleConsExpr)
	otherwise, isTupleToo := expr.Unwrap(choice.FalseResult).(*hclsyntax.TupleConsExpr)
	switch {
	case !isTuple || !isTupleToo || len(then.Exprs)+len(otherwise.Exprs) != 1:
		return "", nil
	case len(then.Exprs) == 1:
		return t.text(choice.Condition), then.Exprs[0]
	}
	return expr.Not(t.text(choice.Condition)), otherwise.Exprs[0]
}

// content converts what is inside a block.
func (t translation) content(row mapping.Row, block *item, position expr.Expr) converted {
	result := converted{condition: expr.True, tree: &node{}}
	if block.content == nil {
		result.condition = expr.False
		return result
	}
	stored := t.stored
	t.body, t.at, t.path, t.position, t.own = block.content, block.at, t.path+block.name+".", position, nil
	t.stored, t.atPosition, t.alike = nil, nil, nil
	if index, err := strconv.Atoi(string(position)); err == nil && row.Shape == mapping.Slots && row.Func != nil {
		t.atPosition = blocksAt(stored, block.name, index)
	}
	if row.Shape == mapping.Single && row.When == nil {
		for _, each := range stored {
			t.stored = append(t.stored, each.blocks(block.name)...)
		}
	}
	if row.When != nil {
		if result.condition = row.When(t); result.condition == expr.False {
			return result
		}
	}
	if block.whole != nil {
		result.condition = t.Fill(`$1 != null`, t.text(block.whole))
	}
	if row.Scope == mapping.WithSnippet || row.Scope == mapping.WithoutSnippet {
		result.condition = t.applies(row.Scope)
	}
	block.used, t.target = true, t.targetOf(t.target, row.To)
	if row.Edit == mapping.ReplacedThere && !t.ignored.covers(t.target) {
		t.noLongerReplaces("the number of " + block.name + " blocks")
	}
	if row.If != "" {
		if result.condition = t.Fill(row.If); result.condition == expr.False {
			t.Note("dropped: it is not enabled")
			t.file.liftComments(block)
			block.content = nil
			return result
		}
	}
	switch {
	case row.Func != nil:
		result.key = row.Func(t)
	case row.Form != "":
		result.key = t.Fill(row.Form)
	}
	if row.Shape == mapping.Slots {
		t.slot = result.key
		if slot, isConstant := t.slot.Text(); isConstant {
			t.target += "[" + string(expr.String(slot)) + "]"
			t.atPosition = append(t.atPosition, disksAt(stored, t.slot)...)
		}
		t.alike = t.mayBe(row, stored, block.name)
	}
	for _, name := range row.Others() {
		block.comments = slices.Concat(block.comments, t.body.arguments[name].takeComments())
	}
	t.apply(row.Rows, result.tree)
	t.guardLeftovers()
	if row.To == "seed" {
		t.finishSeed(result.tree)
	}
	t.collectInherited(row.Resets, result.tree)
	t.keepComments(result.tree)
	return result
}

// place adds a converted block to its parent.
func (t translation) place(row mapping.Row, block *item, result converted, out *node, list *elements) {
	position, once := block.at.Start.Byte, result.over == "" && result.condition == expr.True
	if row.Shape == mapping.List {
		list.add(block, result)
		return
	}
	path := t.pathOf(row.To)
	if row.Joins {
		path[len(path)-1] += joinSuffix
	}
	if row.Shape == mapping.Slots {
		target, key := out.at(position, path...), expr.Key(result.key)
		switch {
		case once:
			target = target.at(position, string(key))
			target.add(result.tree)
			target.comments = append(target.comments, block.takeComments()...)
		case result.over == "":
			target.merge(block.takeComments(), expr.If(result.condition, "{ "+key+" = "+result.tree.render()+" }", "{}"))
		default:
			target.merge(block.takeComments(), "{\n"+result.head()+result.key.Branch()+" => "+result.tree.render()+result.filter()+"\n}")
		}
		return
	}
	if result.tree.isEmpty() {
		out.remarks = append(out.remarks, result.tree.remarks...)
		return
	}
	whole := &node{}
	whole.at(position, path...).add(result.tree)
	first := whole.children[whole.keys[0]]
	first.comments, block.comments = slices.Concat(block.comments, first.comments), nil
	if once {
		out.add(whole)
		return
	}
	out.remarks = append(out.remarks, whole.remarks...)
	for _, key := range whole.keys {
		child := whole.children[key]
		target, value := out.at(position, key), result.valueOf(key, child)
		switch {
		case !child.isObject():
			if row.Implied && target.value != "" { // The default counts only if the block does not occur.
				value, target.value, target.fallback = target.value, value, false
			}
			target.set(value, false)
			target.comments = append(target.comments, child.comments...)
		case slices.Contains(deviceMaps, key):
			target.merge(child.commentsAbove(), value)
		default:
			target.merge(child.commentsAbove(), value)
			target.present = append(target.present, result.occurs())
		}
	}
}

// deviceMaps are the maps by slot to which single blocks write. An empty one is the same as none.
var deviceMaps = []string{"disks", "cdrom", "usb", "pci"}

// valueOf returns the value that a block which occurs at most once gives to an attribute.
func (r repetition) valueOf(name string, attribute *node) expr.Expr {
	if r.over == "" {
		return expr.If(r.condition, attribute.render(), expr.Null)
	}
	if slices.Contains(deviceMaps, name) && attribute.isLiteral() && len(attribute.keys) == 1 {
		slot := attribute.keys[0]
		if device := attribute.children[slot]; hclsyntax.ValidIdentifier(slot) && len(device.comments) == 0 {
			return "{ " + r.head() + expr.String(slot) + " => " + device.render().Branch() + r.filter() + " }"
		}
	}
	return "one([" + r.head() + attribute.render().Branch() + r.filter() + "])"
}

// elements are those of a list: computed lists, and the literal elements after the last of them.
type elements struct {
	parts, literal []expr.Expr
}

func (e *elements) add(block *item, result converted) {
	element, comments := result.key, expr.Expr(commented(block.takeComments(), ""))
	if element == "" {
		element = result.tree.render()
	}
	switch {
	case result.over != "":
		e.flush()
		e.parts = append(e.parts, "[\n"+comments+result.head()+element.Branch()+result.filter()+"\n]")
	case result.condition != expr.True:
		e.flush()
		e.parts = append(e.parts, expr.If(result.condition, "["+comments+element+"]", "[]"))
	default:
		e.literal = append(e.literal, comments+element)
	}
}

func (e *elements) flush() {
	if len(e.literal) > 0 {
		e.parts, e.literal = append(e.parts, "[\n"+expr.Join(e.literal, ",\n")+",\n]"), nil
	}
}

func (e *elements) render() expr.Expr {
	switch e.flush(); len(e.parts) {
	case 0:
		return "[]"
	case 1:
		return e.parts[0]
	}
	return "concat(\n" + expr.Join(e.parts, ",\n") + ",\n)"
}

// usesInstance reports whether an expression refers to each or count.
func usesInstance(node hclsyntax.Expression) bool {
	for _, variable := range node.Variables() {
		if variable.RootName() == "each" || variable.RootName() == "count" {
			return true
		}
	}
	return false
}
