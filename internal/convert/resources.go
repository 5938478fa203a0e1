package convert

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/hashicorp/hcl/v2/hclwrite"

	"terraform-provider-proxmox/internal/convert/expr"
	"terraform-provider-proxmox/internal/convert/mapping"
)

var (
	// behaviors are the blocks, and metaArguments the arguments, that Terraform defines in a resource.
	behaviors     = []string{"lifecycle", "provisioner", "connection"}
	metaArguments = []string{"count", "for_each", "provider", "depends_on"}

	changesGuests = regexp.MustCompile(`\b(qm|pct) [a-z]|/etc/pve`)
)

// scopeOf returns the scope of a top-level block.
func (r *run) scopeOf(m *module, f *file, block *hclsyntax.Block, p *report) scope {
	s := scope{run: r, module: m, file: f, report: p, frame: m.frameOf(block.Body)}
	if name, repeat := repetitionOf(block.Body); name == "for_each" {
		s = s.with("each", binding{pair: true, referent: s.elementOf(repeat.Expr)})
	}
	if isResource(block) {
		s.owner = m.byAddress[strings.TrimPrefix(block.Type+".", "resource.")+block.Labels[0]+"."+block.Labels[1]]
	}
	if s.owner != nil && s.owner.block != block {
		s.owner = nil // A duplicate, which Terraform rejects.
	}
	if s.owner != nil && s.owner.converts() {
		s = s.with("self", binding{referent: &referent{resource: s.owner}})
	}
	return s
}

// convertModule converts the resources of a module, and the references to them in all other blocks.
func (r *run) convertModule(m *module) {
	for f, block := range m.blocks {
		p := &report{}
		s := r.scopeOf(m, f, block, p)
		s.reportTriggers(block)
		switch res := s.owner; {
		case block.Type == "moved" || block.Type == "removed" || block.Type == "terraform" || m.providers.converts(block):
		case block.Type == "import":
			s.retireImport(block)
		case block.Type == "locals":
			for _, local := range attributesOf(block.Body) {
				f.edits = s.edits(f.edits, local.Expr, s.alias(local.Name) != nil)
			}
		case block.Type == "output" && len(block.Labels) == 1 && m.outputs[block.Labels[0]].node == block:
			s.convertOutput(block)
		case res == nil || res.settled:
			f.edits = s.bodyEdits(f.edits, block.Body)
			s.reportNestedData(block)
		case !res.converts():
			s.keepBlock(res)
		case res.role() == mapping.Snippet:
			f.edits = append(f.edits, replace(block.Range(), s.convertSnippet(res)))
		case res.held != nil:
			f.edits = append(f.edits, replace(block.Range(), s.convertHolder(res)))
		case res.leader != res:
			_, above := f.commentsAbove(block) // They move with the part.
			at := block.Range()
			f.edits = append(f.edits, edit{above, at.Start.Byte, ""}, edit{at.Start.Byte, f.afterBlankLines(at.End.Byte), s.standInBlock(res)})
			s.handOver(res)
		default:
			f.edits = append(f.edits, replace(block.Range(), s.standInBlock(res)+s.convertResource(res)))
		}
		r.finishBlock(f, block, p)
	}
}

// finishBlock records a block's findings, and writes its remaining marked comments above it.
func (r *run) finishBlock(f *file, block *hclsyntax.Block, p *report) {
	r.findings = append(r.findings, p.findings...)
	at := block.Range().Start.Byte
	if marks := strings.Join(slices.Compact(p.marks), ""); marks != "" && !strings.HasSuffix(f.text[:at], marks) {
		f.edits = append(f.edits, edit{at, at, marks})
	}
}

// afterBlankLines returns the offset after the newlines at an offset.
func (f *file) afterBlankLines(at int) int {
	return len(f.text) - len(strings.TrimLeft(f.text[at:], "\r\n"))
}

func (s scope) reportNestedData(block *hclsyntax.Block) {
	for _, nested := range block.Body.Blocks {
		if block.Type == "check" && isResource(nested) && strings.HasPrefix(nested.Labels[0], "proxmox_") && !s.module.providers.hasOurs {
			s.report.manual(nested.Range(), "a data source inside a check block is not converted", "")
		}
	}
}

// keepBlock leaves a resource with its provider, under that provider's new local name.
func (s scope) keepBlock(res *resource) {
	block, f := res.block, s.file
	s.report.manual(block.DefRange(), res.address()+" stays with "+res.provider.Source+": "+res.stays, "")
	edits := s.bodyEdits(nil, block.Body)
	provider := s.module.providers.keptName(res.localName, res.provider) + res.alias
	if attribute := block.Body.Attributes["provider"]; attribute != nil {
		f.edits = append(append(f.edits, edits...), replace(attribute.Expr.Range(), provider))
		return
	}
	inner := f.apply(block.OpenBraceRange.End.Byte, block.CloseBraceRange.Start.Byte, edits)
	text := f.source(block.DefRange()) + " {\nprovider = " + provider + "\n\n" + strings.TrimSpace(inner) + "\n}"
	f.edits = append(f.edits, replace(block.Range(), format(text)))
}

func format(text string) string { return string(hclwrite.Format([]byte(text))) }

// translate applies a resource's rows, and reports what they leave.
func (s scope) translate(res *resource) (*node, *shared) {
	content := res.file.readBody(res.block)
	all := s.instancesInLeader(res)
	t := translation{scope: all.scope, body: content, at: res.block.DefRange(), shared: &shared{ignored: s.ignoreChanges(res)}}
	t.cloned, t.stored = t.has("clone", "clone_id"), res.stored()
	for _, each := range content.items {
		if each.value == nil && slices.Contains(behaviors, each.name) || slices.Contains(metaArguments, each.name) || each.name == res.typ.Owner {
			each.used, each.content, each.comments = true, nil, nil
		}
	}
	tree := &node{}
	t.apply(res.typ.Rows, tree)
	tree.join()
	switch {
	case res.role() == mapping.Guest:
		t.finishGuest(res, tree)
	case res.typ.Principal != "":
		t.extractACLs(res)
	}
	t.reportHidden()
	t.guardLeftovers()
	t.settleLeftovers()
	t.keepComments(tree)
	t.reportLeftovers()
	return all.merge(tree), t.shared
}

func (t translation) reportLeftovers() {
	for dropped, note := range t.drops {
		if !dropped.read {
			t.report.note(dropped.at, note)
		}
	}
	t.body.leftovers("", func(path string, left *item) {
		t.report.manual(left.at, path+" has no counterpart, or is written in a form that cannot be converted", t.file.source(left.at))
	})
}

// isAllOrNothing reports whether a resource stays with its provider if anything in it cannot be
// converted: a firewall rule without one of its conditions would let more through.
func (r *resource) isAllOrNothing() bool {
	return r.role() == mapping.FirewallPart || r.role() == mapping.GuestPart || r.data || r.template ||
		r.typ.To == "proxmox_image" || r.typ.To == "proxmox_apt_repository"
}

// convertResource returns the new text of a resource and of the parts that it absorbs.
func (s scope) convertResource(res *resource) string {
	res.after = nil
	tree, common := s.translate(res)
	comments := s.file.commentsBetween(res.block.Range().Start.Byte, res.block.Range().End.Byte)
	dependencies := append(s.dependencies(res, res), res.lookedUp(common)...)
	for _, file := range res.snippets {
		if res.hasSeed() { // A local cannot wait for anything.
			dependencies = append(dependencies, s.run.scopeOf(file.module, file.file, file.block, s.report).dependencies(file, res)...)
		}
	}
	for _, part := range res.parts {
		if !part.converts() {
			continue
		}
		p := &report{}
		inner := s.run.scopeOf(s.module, part.file, part.block, p)
		tree.absorb(part, inner)
		dependencies = append(dependencies, inner.dependencies(part, res)...)
		_, above := part.file.commentsAbove(part.block)
		comments = append(comments, part.file.commentsBetween(above, part.block.Range().End.Byte)...)
		if problems := p.problems(); len(problems) > 0 {
			s.run.keep(part, problems[0])
		}
		s.run.findings = append(s.run.findings, p.findings...)
	}
	if res.role() == mapping.FirewallPart {
		dependencies = append(dependencies, s.finishFirewall(res, tree)...)
	}
	if res.appliesSDN() {
		s.addSDNTriggers(res, tree)
	}
	content := s.file.readBody(res.block)
	above := func(name string) []string { return content.arguments[name].takeComments() }
	head := commented(append(above("count"), above("for_each")...), s.repetition(res)) + commented(above("provider"), res.providerLine())
	sections := []string{head, strings.Join(tree.lines(), "\n")}
	if slices.Sort(dependencies); len(dependencies) > 0 {
		reasons := above("depends_on")
		if old := content.arguments["depends_on"]; old != nil {
			reasons = append(reasons, s.file.commentsBetween(old.at.Start.Byte, old.at.End.Byte)...)
		}
		sections = append(sections, commented(reasons, "depends_on = ["+string(expr.Join(slices.Compact(dependencies), ", "))+"]"))
	}
	sections = append(sections, s.behaviors(res, content, common)...)
	header := fmt.Sprintf("%s %q %q", res.block.Type, res.typ.To, res.name)
	s.verify(res, tree, renderBlock(header, sections...))
	if problems := s.report.problems(); len(problems) > 0 && res.isAllOrNothing() {
		why, _, _ := strings.Cut(problems[0], ". ") // Further sentences describe the converted block.
		s.run.keep(res, why)
	}
	s.reportUnknownKind(res)
	s.handOver(res)
	s.reportUnprotected(res, common.ignored)
	text := s.finishText(header, sections, comments)
	blocks := append(slices.Clone(common.siblings), text)
	if res.typ.Principal != "" {
		blocks = append([]string{text}, common.siblings...)
	}
	return expr.Format(s.nameRepeated(res, strings.Join(blocks, "\n\n"), common.arguments), s.file.linesOf(res.block.Range()))
}

// absorb adds a part's attributes to the tree of its leader.
func (n *node) absorb(part *resource, s scope) {
	tree, _ := s.translate(part)
	tree.remove("scope")
	comments, _ := part.file.commentsAbove(part.block)
	for _, each := range tree.remarks {
		comments = append(comments, each.comments...)
	}
	for _, key := range tree.keys {
		child := tree.children[key]
		child.comments, comments = append(comments, child.comments...), nil
		n.at(last, key).add(child)
	}
}

func renderBlock(header string, sections ...string) string {
	var filled []string
	for _, section := range sections {
		if section = strings.TrimSpace(section); section != "" {
			filled = append(filled, section)
		}
	}
	if len(filled) == 0 {
		return header + " {}"
	}
	return header + " {\n" + strings.Join(filled, "\n\n") + "\n}"
}

// finishText renders a block with its marked comments, and with those of the original comments that
// have found no place in it.
func (s scope) finishText(header string, sections, comments []string) string {
	present := map[string]int{}
	for _, comment := range commentsIn("", renderBlock(header, sections...)+"\n") {
		present[strings.TrimSpace(string(comment.Bytes))]++
	}
	var missing []string
	for _, comment := range comments {
		if present[comment]--; present[comment] < 0 && !s.run.goneComments[comment] {
			missing = append(missing, comment)
		}
	}
	marks := strings.Join(slices.Compact(s.report.marks), "")
	s.report.marks = nil
	return renderBlock(header, append(sections, strings.Join(missing, "\n"), marks)...)
}

func (s scope) repetition(res *resource) string {
	name, repeat := repetitionOf(res.block.Body)
	if repeat == nil {
		return ""
	}
	if res.merged {
		return s.countOfMerged(res)
	}
	return name + " = " + strings.TrimSuffix(string(s.rewrite(repeat.Expr, true)), "\n") + "\n"
}

// dependencies returns a resource's depends_on, without the block that it is now part of.
func (s scope) dependencies(res, leader *resource) []expr.Expr {
	attribute := res.block.Body.Attributes["depends_on"]
	if attribute == nil {
		return nil
	}
	list, ok := attribute.Expr.(*hclsyntax.TupleConsExpr)
	if !ok {
		s.report.manual(attribute.SrcRange, "depends_on is not a list", s.file.source(attribute.SrcRange))
		return nil
	}
	s.static = true
	var all []expr.Expr
	for _, each := range list.Exprs {
		found := s.referentOf(each)
		switch {
		case found != nil && (found.resource.leader == leader || found.resource.role() == mapping.Snippet && slices.Contains(leader.snippets, found.resource)):
		case found != nil && found.resource.role() == mapping.FirewallPart && leader.role() == mapping.FirewallPart:
			leader.follows(found.resource.leader)
		default:
			all = append(all, s.rewrite(each, true))
		}
	}
	return all
}

// behaviors returns a resource's lifecycle, provisioner and connection blocks.
func (s scope) behaviors(res *resource, content *body, common *shared) []string {
	var all []string
	preconditions, ignored, triggered := common.preconditions, common.ignored.render(), ""
	if common.trigger != "" && res.lifecycleArgument("replace_triggered_by") == nil {
		triggered = "replace_triggered_by = [" + string(common.trigger) + "]\n"
	}
	for _, block := range res.block.Body.Blocks {
		if !slices.Contains(behaviors, block.Type) {
			continue
		}
		edits := s.bodyEdits(nil, block.Body)
		comments := content.items[slices.IndexFunc(content.items, func(each *item) bool { return each.at == block.Range() })].comments
		if old := block.Body.Attributes["ignore_changes"]; old != nil && block.Type == "lifecycle" {
			edits, ignored = append(edits, replace(old.SrcRange, ignored)), ""
		}
		if trigger := block.Body.Attributes["replace_triggered_by"]; trigger != nil {
			edits = s.triggeredBy(edits, res, trigger, common.trigger)
		}
		if block.Type == "lifecycle" {
			inner := s.file.apply(block.OpenBraceRange.End.Byte, block.CloseBraceRange.Start.Byte, edits)
			all = append(all, commented(comments, lifecycle(strings.TrimSpace(inner)+"\n"+triggered+ignored, preconditions)))
			preconditions, ignored, triggered = nil, "", ""
			continue
		}
		if block.Type == "provisioner" && changesGuests.MatchString(s.file.source(block.Range())) {
			s.report.note(block.DefRange(), "the provisioner seems to change guests on the node: the next plan reverts what is also configured here")
		}
		all = append(all, commented(comments, s.file.apply(block.Range().Start.Byte, block.Range().End.Byte, edits)))
	}
	return append(all, lifecycle(triggered+ignored, preconditions))
}

// verify checks a converted block against this provider's schema.
func (s scope) verify(res *resource, tree *node, text string) {
	at := res.block.DefRange()
	parsed, err := parse(at.Filename, text+"\n")
	if err != nil {
		s.run.keep(res, "it has an expression that the converter cannot rewrite")
		return
	}
	object := s.run.Schema[res.block.Type+"."+res.typ.To]
	for _, name := range object.Required() {
		if tree.find(name) == nil {
			s.report.manual(at, res.typ.To+" requires "+name, "")
		}
	}
	if s.run.keys == nil {
		return
	}
	for _, finding := range s.run.keys.CheckBlock(s.module.dir, parsed.Blocks[0]) {
		s.report.manual(at, finding.Message, "")
	}
}
