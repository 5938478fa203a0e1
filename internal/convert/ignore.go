package convert

import (
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"terraform-provider-proxmox/internal/convert/expr"
	"terraform-provider-proxmox/internal/convert/mapping"
)

// ignoring maps one path of ignore_changes.
type ignoring struct {
	translation
	targets []string
	// known is set once a row matches, and widened if a target covers more than the path did.
	known, widened bool
}

// ignoreList is the ignore_changes of a converted resource.
type ignoreList struct {
	all   bool
	paths []string
	// lines are the paths, each with a comma, and the comments among them.
	lines []string
	// old has the paths of the old list without their indexes, and converted what they have become.
	old, converted []string
}

// covers reports whether a path, or what contains it, is ignored.
func (l *ignoreList) covers(path string) bool {
	return l.all || slices.ContainsFunc(l.paths, func(each string) bool {
		return each == path || strings.HasPrefix(path, each+".") || strings.HasPrefix(path, each+"[")
	})
}

// add ignores a path, for a reason that may be "".
func (l *ignoreList) add(path, why string) {
	if !l.covers(path) {
		l.paths, l.lines = append(l.paths, path), append(l.lines, strings.TrimSuffix(path+", # "+why, " # "))
	}
}

// render returns the argument, or only its comments if nothing is ignored.
func (l *ignoreList) render() string {
	switch inline := strings.Join(l.paths, ", "); {
	case l.all:
		return "ignore_changes = all"
	case len(l.paths) == 0:
		return strings.Join(l.lines, "\n")
	case len(inline) <= maxInline && inline+"," == strings.Join(l.lines, " "):
		return "ignore_changes = [" + inline + "]"
	}
	return "ignore_changes = [\n" + strings.Join(l.lines, "\n") + "\n]"
}

// lifecycleArgument returns an argument of a resource's lifecycle block, or nil.
func (r *resource) lifecycleArgument(name string) *hclsyntax.Attribute {
	for _, block := range r.block.Body.Blocks {
		if block.Type == "lifecycle" {
			return block.Body.Attributes[name]
		}
	}
	return nil
}

// ignoreChanges maps the paths of ignore_changes with the rows of the arguments.
func (s scope) ignoreChanges(res *resource) ignoreList {
	attribute := res.lifecycleArgument("ignore_changes")
	if attribute == nil {
		return ignoreList{}
	}
	list, ok := attribute.Expr.(*hclsyntax.TupleConsExpr)
	if !ok {
		return ignoreList{all: true}
	}
	var ignored ignoreList
	content, stored, from := s.file.readBody(res.block), res.stored(), list.Range().Start.Byte
	for i, each := range list.Exprs {
		source := s.file.source(each.Range())
		path := each
		if quoted, isText := expr.Expr(source).Text(); isText {
			path = expr.Expr(quoted).Parse()
		}
		base, steps := flatten(path)
		steps = append([]step{{name: rootOf(base)}}, steps...)
		quiet := s
		quiet.report = &report{}
		g := &ignoring{scope: quiet, shared: &shared{}}
		g.stored = stored
		g.walk(res.typ.Rows, content, steps, "")
		old, top := namesOf(steps), translation{scope: quiet, shared: &shared{}}
		g.targets = slices.DeleteFunc(g.targets, func(target string) bool { return top.isDecidedByOthers(old, target, res.typ.Rows, content) })
		ignored.old, ignored.converted = append(ignored.old, old), append(ignored.converted, g.targets...)
		_, computed := longestRead(res.typ.Reads, steps)
		if steps[0].name != "acl" || !content.hasACLs() { // Otherwise extractACLs reports it.
			s.reportIgnored(each.Range(), source, g, computed > 0 || slices.Contains(computedOnly, steps[0].name))
		}
		above := s.file.commentsBetween(from, each.Range().End.Byte)
		if from = min(s.file.lineEnd(each.Range().End.Byte), list.Range().End.Byte); i+1 < len(list.Exprs) {
			from = min(from, list.Exprs[i+1].Range().Start.Byte)
		}
		behind := s.file.commentsBetween(each.Range().End.Byte, from)
		if len(g.targets) == 0 {
			above, behind = s.withoutOwn(above, each.Range()), s.withoutOwn(behind, each.Range())
		}
		ignored.lines = append(ignored.lines, above...)
		ignored.addFor(g.targets, behind)
	}
	ignored.lines = append(ignored.lines, s.file.commentsBetween(from, list.Range().End.Byte)...)
	return ignored
}

// addFor ignores what an old path has become. The first new line gets the comments that ended its line.
func (l *ignoreList) addFor(paths, comments []string) {
	first := len(l.lines)
	for _, path := range paths {
		l.add(path, "")
	}
	switch {
	case len(comments) == 0:
	case first < len(l.lines):
		l.lines[first] += " " + strings.Join(comments, " ")
	default:
		l.lines = append(l.lines, comments...)
	}
}

// computedOnly are attributes of the old providers that configure nothing, or have become resources.
var computedOnly = []string{"reboot_required", "unused_disk", "linked_vmid", "members", "acl"}

func (s scope) reportIgnored(at hcl.Range, source string, g *ignoring, computed bool) {
	switch {
	case len(g.targets) > 0 && g.widened:
		s.report.note(at, "ignore_changes: "+source+" has become "+strings.Join(g.targets, ", ")+", which ignores more")
	case len(g.targets) > 0:
	case g.known || computed:
		s.report.note(at, "ignore_changes: "+source+" is dropped: nothing here can differ because of it")
	default:
		s.report.manual(at, "ignore_changes: "+source+" has no counterpart: check that the plan neither changes nor replaces the resource", "")
	}
}

// walk collects the targets of a path within a block, whose own target is prefix.
func (g *ignoring) walk(rows []mapping.Row, content *body, path []step, prefix string) {
	name := path[0].name
	for _, row := range rows {
		number, matches := row.Match(name)
		if !matches && (row.Shape != mapping.Argument || !slices.Contains(row.Others(), name)) {
			continue
		}
		g.known = true
		g.translation = g.matching(name, number)
		to := g.targetOf(prefix, row.To)
		g.widened = g.widened || strings.Contains(row.To, "{")
		rest := path[1:]
		index := 0
		if len(rest) > 0 && rest[0].index {
			var isNumber bool
			if index, isNumber = indexOf(rest[0]); isNumber || row.Shape != mapping.Single { // Otherwise it is a key, as in disk["scsi0"].
				rest = rest[1:]
			}
		}
		block := nthBlock(content, name, index)
		switch {
		case row.Shape == mapping.Argument:
			g.widened = g.widened || len(path) > 1
			g.add(row, to)
		case len(path) == 1 && g.hasOnlyOtherKinds(row, content):
		case row.Shape == mapping.Single && len(rest) > 0:
			g.walk(row.Rows, block.content, rest, to)
		case row.Shape == mapping.Single && row.When != nil && len(path) > 1: // One of several blocks, which is not this kind.
		case row.Shape == mapping.Single:
			g.whole(row, prefix)
		case len(path) == 1:
			g.widened = g.widened || row.Joins
			g.add(row, to)
		default:
			g.device(row, block, index, rest, to)
		}
	}
}

// hasOnlyOtherKinds reports whether there are blocks of a row's name, and none is of the row's kind.
func (g *ignoring) hasOnlyOtherKinds(row mapping.Row, content *body) bool {
	t, found := g.translation, false
	for _, each := range content.items {
		if each.name != row.From || row.When == nil {
			continue
		}
		t.body, found = each.content, true
		if t.body == nil || row.When(t) != expr.False {
			return false
		}
	}
	return found
}

// device collects the targets of a path within one of several blocks.
func (g *ignoring) device(row mapping.Row, block *item, index int, rest []step, to string) {
	t := g.translation
	t.body, t.position = block.content, expr.Expr(strconv.Itoa(index))
	t.atPosition = blocksAt(t.stored, row.From, index)
	positional := row.Func == nil && slices.Equal(row.Form.Names(), []string{"position"})
	var key expr.Expr
	switch {
	case row.When != nil && block.name != "" && row.When(t) == expr.False:
		return
	case row.Shape == mapping.List || block.name == "" && !positional:
	case row.Func != nil:
		key = row.Func(t)
	default:
		key = t.Fill(row.Form)
	}
	slot, literal := key.Text()
	if !literal && row.Shape == mapping.Slots && row.Func == nil && len(row.Form.Names()) > 0 && t.Stored(row.Form.Names()[0]) != "" {
		slot, literal = row.Form.Fill(t.facts(), t.Stored).Text()
	}
	switch {
	case !literal:
		g.widened = true
		g.add(row, to)
	case len(rest) == 0:
		g.add(row, to+"["+string(expr.String(slot))+"]")
	default:
		g.known = false
		g.walk(row.Rows, block.content, rest, to+"["+string(expr.String(slot))+"]")
	}
}

// whole collects the targets of a block that is ignored as a whole.
func (g *ignoring) whole(row mapping.Row, prefix string) {
	if row.To == "" {
		for _, inner := range row.Rows {
			g.whole(inner, prefix)
		}
		return
	}
	to := row.To
	// The path names no slot, or is bpg's cpu or memory, whose rows each name their object.
	if g.name == "" && strings.ContainsAny(to, "#@") || strings.HasPrefix(to, "cpu.") || strings.HasPrefix(to, "memory.") {
		to, _, _ = strings.Cut(to, ".")
	}
	g.widened = g.widened || row.Joins
	g.add(row, g.targetOf(prefix, to))
}

// add records a target. A write-only attribute never differs, nor does a version that the conversion has added.
func (g *ignoring) add(row mapping.Row, to string) {
	if row.To != "" && !strings.HasSuffix(to, "_wo") && strings.HasSuffix(to, "_wo_version") == strings.HasSuffix(row.From, "_wo_version") {
		g.targets = append(g.targets, to)
	}
}

// nthBlock returns a static block by its index, or an empty item if the configuration does not show it.
func nthBlock(content *body, name string, index int) *item {
	for _, each := range content.items {
		if each.name != name {
			continue
		}
		if each.over != nil {
			break
		}
		blocks, _ := each.asBlocks()
		if index < len(blocks) {
			return blocks[index]
		}
		index -= len(blocks)
	}
	return &item{content: newBody(nil)}
}
