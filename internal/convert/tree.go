package convert

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"terraform-provider-proxmox/internal/convert/expr"
)

// node is an attribute of the converted block.
type node struct {
	// value is the attribute's expression. If fallback is set, it is a default that any other
	// value replaces.
	value    expr.Expr
	fallback bool
	// children are the literal entries of an object or map, and merged are computed objects that
	// add more.
	children map[string]*node
	keys     []string
	merged   []mergedObject
	// present has the conditions under which the blocks of merged occur, if they are null otherwise.
	present []expr.Expr
	// position orders the attributes as their sources were.
	position int
	comments []string
	remarks  []remark
}

// mergedObject is a computed object, with the comments of the block that it comes from.
type mergedObject struct {
	value    expr.Expr
	comments []string
}

const (
	// last is the position of what has no source.
	last = math.MaxInt
	// maxInline is the length up to which an object stays on one line.
	maxInline = 90
)

// at returns the node at a path, which it creates.
func (n *node) at(position int, path ...string) *node {
	for _, key := range path {
		child := n.children[key]
		if child == nil {
			if n.children == nil {
				n.children = map[string]*node{}
			}
			child = &node{position: last}
			n.children[key], n.keys = child, append(n.keys, key)
		}
		child.position = min(child.position, position)
		n = child
	}
	return n
}

// find returns the node at a path, or nil.
func (n *node) find(path ...string) *node {
	for _, key := range path {
		if n = n.children[key]; n == nil {
			return nil
		}
	}
	return n
}

func (n *node) remove(key string) {
	delete(n.children, key)
	n.keys = slices.DeleteFunc(n.keys, func(each string) bool { return each == key })
}

// exclude leaves attributes out, except where another one's value is null.
func (n *node) exclude(names []string, value expr.Expr) {
	isNull := expr.False
	if condition, then, otherwise, ok := value.Branches(); ok && then.IsNull() {
		isNull = condition
	} else if ok && otherwise.IsNull() {
		isNull = expr.Not(condition)
	}
	for _, name := range names {
		if child := n.find(name); child != nil && isNull != expr.False {
			child.limit(isNull)
		} else {
			n.remove(name)
		}
	}
}

// set gives a node a value. Of two values from different arguments, the first that is not null counts.
func (n *node) set(value expr.Expr, fallback bool) {
	switch {
	case value == "" || fallback && n.value != "":
	case n.value == "" || n.fallback:
		n.value, n.fallback = value, fallback
	case n.value != value:
		n.value = expr.Call("try", expr.Call("coalesce", withoutEmptyTest(n.value), withoutEmptyTest(value)), expr.Null)
	}
}

// withoutEmptyTest undoes nullif(…, ""), which coalesce does not need.
func withoutEmptyTest(e expr.Expr) expr.Expr {
	if call, ok := e.Parse().(*hclsyntax.FunctionCallExpr); ok && call.Name == expr.Provider+"nullif" && len(call.Args) == 2 && strings.HasSuffix(string(e), `, "")`) {
		return expr.Cut(string(e), call.Args[0])
	}
	return e
}

// add merges another tree into a node.
func (n *node) add(other *node) {
	n.set(other.value, other.fallback)
	n.present, n.remarks = append(n.present, other.present...), append(n.remarks, other.remarks...)
	n.merged, n.comments = append(n.merged, other.merged...), append(n.comments, other.comments...)
	for _, key := range other.keys {
		n.at(other.children[key].position, key).add(other.children[key])
	}
}

// merge adds the entries of a computed object to a node.
func (n *node) merge(comments []string, object expr.Expr) {
	n.merged = append(n.merged, mergedObject{object, comments})
}

// isOneObject reports whether a node is a single computed object, which needs no call of merge.
func (n *node) isOneObject() bool {
	return len(n.merged) == 1 && len(n.keys) == 0 && (n.value == "" || n.fallback)
}

// commentsAbove returns the comments that are not inside the rendered value.
func (n *node) commentsAbove() []string {
	if n.isOneObject() {
		return slices.Concat(n.comments, n.merged[0].comments)
	}
	return slices.Clone(n.comments)
}

func (n *node) isObject() bool { return len(n.keys) > 0 || len(n.merged) > 0 }

func (n *node) isEmpty() bool { return n.value == "" && !n.isObject() }

// isLiteral reports whether all of an object's keys can be told from the tree.
func (n *node) isLiteral() bool { return n.value == "" && len(n.merged) == 0 }

func (n *node) render() expr.Expr {
	if n.isOneObject() {
		return n.merged[0].value
	}
	var parts []expr.Expr
	if n.value != "" && (!n.fallback || !n.isObject()) {
		parts = append(parts, n.value)
	}
	if loop := n.asLoop(); loop != "" {
		parts = append(parts, loop)
	} else if len(n.keys) > 0 {
		lines := n.lines()
		if inline := strings.Join(lines, ", "); len(inline) <= maxInline && len(n.remarks) == 0 && !strings.Contains(inline, "\n") {
			parts = append(parts, expr.Expr("{ "+inline+" }"))
		} else {
			parts = append(parts, expr.Expr("{\n"+strings.Join(lines, "\n")+"\n}"))
		}
	}
	for _, object := range n.merged {
		parts = append(parts, expr.Expr(commented(object.comments, string(object.value))))
	}
	switch len(parts) {
	case 0:
		return "{}"
	case 1:
		return parts[0]
	}
	return expr.If(n.isPresent(), "merge(\n"+expr.Join(parts, ",\n")+",\n)", expr.Null) // An empty object may add a device.
}

// isPresent returns the condition that one of the blocks of a node, which may be nil, occurs.
func (n *node) isPresent() expr.Expr {
	switch {
	case n == nil:
		return expr.False
	case n.value != "" && !n.fallback || len(n.keys) > 0 || len(n.present) < len(n.merged):
		return expr.True
	}
	occurs := expr.False
	for _, condition := range n.present {
		occurs = expr.Or(occurs, condition)
	}
	return occurs
}

// minLoop is the number of equal calls from which a for expression is shorter.
const minLoop = 5

// asLoop returns the literal entries as a for expression if each is the same call of this provider's
// function on another value, and otherwise "".
func (n *node) asLoop() expr.Expr {
	if len(n.keys) < minLoop {
		return ""
	}
	arguments := &node{remarks: n.remarks}
	var common expr.Expr
	for _, key := range n.keys {
		child := n.children[key]
		argument, call := child.value.SplitCall("value")
		if call == "" || child.isObject() || common != "" && call != common {
			return ""
		}
		common = call
		*arguments.at(child.position, key) = node{value: argument, position: child.position, comments: child.comments}
	}
	return "{ for key, value in " + arguments.render() + " : key => " + common + " }"
}

// lines returns the literal entries, each with its comments.
func (n *node) lines() []string {
	entries := slices.Clone(n.remarks)
	for _, key := range n.keys {
		child := n.children[key]
		entries = append(entries, remark{child.position, append(child.commentsAbove(), key+" = "+strings.TrimSuffix(string(child.render()), "\n"))})
	}
	slices.SortStableFunc(entries, func(a, b remark) int { return cmp.Compare(a.position, b.position) })
	lines := make([]string, len(entries))
	for i, entry := range entries {
		lines[i] = strings.Join(entry.comments, "\n")
	}
	return lines
}

// joinSuffix ends the key of entries that add attributes to those of another key.
const joinSuffix = "+"

// join adds the attributes of the entries under "key+" to the entries of the same slots under key.
func (n *node) join() {
	for _, key := range slices.Clone(n.keys) {
		name, joins := strings.CutSuffix(key, joinSuffix)
		if !joins {
			continue
		}
		extra := n.children[key]
		n.remove(key)
		main := n.at(extra.position, name)
		if main.isEmpty() || main.isLiteral() && extra.isLiteral() && !slices.ContainsFunc(main.keys, isComputedKey) {
			main.add(extra)
			continue
		}
		joined := "{\nfor slot, device in " + main.render().Branch() + " :\nslot => merge(device, try((" + extra.render() + ")[slot], {}))\n}"
		*main = node{value: joined, position: main.position, comments: append(main.commentsAbove(), extra.commentsAbove()...)}
	}
}

func isComputedKey(key string) bool {
	return strings.HasPrefix(key, "(") || strings.Contains(key, "${")
}
