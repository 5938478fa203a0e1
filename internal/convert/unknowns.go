package convert

import (
	"regexp"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"terraform-provider-proxmox/internal/convert/expr"
	"terraform-provider-proxmox/internal/convert/mapping"
)

// The old providers replace a guest for a value that is unknown in the plan, and this one keeps it. So a guest
// whose seed another resource generates gets a terraform_data for its replace_triggered_by. That has
// can(value), which is true for each known value and unknown otherwise, so it stores nothing of a secret.

// watched is an argument for the seed whose change replaces the guest, and which another resource may generate.
type watched struct {
	// name is the old argument, and target the attribute that it has become.
	name, target string
	value        expr.Expr
	sources
}

// sources says why a value may be unknown in a plan.
type sources struct {
	// isGenerated is set if it comes from a resource, and readsAddress if that is a guest's address.
	isGenerated, readsAddress bool
	// isDelayed is set if it comes from a data source that the depends_on of a module delays.
	isDelayed bool
}

// watchUnknown records the argument at hand if it may be unknown in a plan.
func (t translation) watchUnknown(target string) {
	if t.own.value == nil {
		return
	}
	// A module's later callers may put a secret into a text, and the apply would fail for them.
	search := sourceSearch{seen: map[hclsyntax.Expression]bool{}, distrustsCallers: mapping.SeedData[t.own.name] != ""}
	search.follow(t.module, t.owner.block.Body, t.own.value, t.loops)
	if search.isGenerated || search.isDelayed {
		t.watched = append(t.watched, watched{t.path + t.own.name, target, t.text(t.own.value), search.sources})
	}
}

// limitWatched rewrites the values from an index on, so that they are valid outside their dynamic block.
func (t translation) limitWatched(first int, outside func(value expr.Expr) expr.Expr) {
	for i := first; i < len(t.watched); i++ {
		t.watched[i].value = outside(t.watched[i].value)
	}
}

// isIgnored reports whether a watched attribute is in ignore_changes, if only for some slots.
func (t translation) isIgnored(each watched) bool {
	return t.ignored.covers(each.target) || slices.ContainsFunc(t.ignored.paths, func(path string) bool { return indexInPath.ReplaceAllString(path, "") == each.target })
}

var indexInPath = regexp.MustCompile(`\[[^\]]*\]`)

// addTrigger adds the terraform_data that replaces a guest when the old provider did.
func (t translation) addTrigger() {
	var values []expr.Expr
	for _, each := range t.watched {
		switch {
		case t.isIgnored(each):
		case !each.isGenerated:
			t.report.add(t.at, Differs, each.name+": while depends_on delays its data source, a plan no longer replaces the guest. "+
				"If the value then differs, the apply may fail, and the next plan replaces the guest")
		case each.readsAddress:
			t.report.add(t.at, Replaces, each.name+": the guest is replaced whenever the address that it reads is unknown in a plan, "+
				"which now includes a change of the other guest's cloud-init network")
			fallthrough
		default:
			values = append(values, each.value)
		}
	}
	if len(values) == 0 {
		return
	}
	res := t.owner
	if res.triggerName == "" {
		res.triggerName = t.module.freeName("terraform_data", res.name+"_replacement")
	}
	t.trigger = expr.Expr("terraform_data." + res.triggerName)
	if kind, _ := repetitionOf(res.block.Body); res.repeats() {
		t.trigger += expr.Expr("[" + instanceKeys[kind] + "]")
	}
	head := t.run.scopeOf(t.module, res.file, res.block, &report{}).repetition(res)
	trigger := commented([]string{"# A value that is unknown in the plan replaces the guest. can() stores nothing of it."}, "triggers_replace = can("+string(tupleOrOnly(values))+")")
	t.siblings = append(t.siblings, renderBlock(`resource "terraform_data" "`+res.triggerName+`"`, head, trigger))
}

func tupleOrOnly(values []expr.Expr) expr.Expr {
	if len(values) == 1 {
		return values[0]
	}
	return "[" + expr.Join(values, ", ") + "]"
}

// triggeredBy returns the edits of a lifecycle block with one more reference, which may be "", in its
// replace_triggered_by, and without the snippets that have become the guest's seed.
func (s scope) triggeredBy(edits []edit, res *resource, trigger *hclsyntax.Attribute, added expr.Expr) []edit {
	if res.hasSeed() && len(s.module.snippetsIn(trigger.Expr)) > 0 {
		return s.withoutSnippets(edits, trigger, added)
	}
	if added == "" {
		return edits
	}
	at, text := trigger.Expr.Range().Start.Byte, "["+string(added)+", "
	if strings.ContainsAny(s.file.text[at+1:at+2], "\r\n") {
		text = "[\n" + string(added) + ","
	}
	return append(edits, edit{at, at + 1, text})
}

// isDelayed reports whether a module's data sources wait for the depends_on of a call.
func (m *module) isDelayed() bool {
	all := []*module{m}
	for i := 0; i < len(all); i++ {
		for _, caller := range all[i].callers {
			if caller.block.Body.Attributes["depends_on"] != nil {
				return true
			}
			if !slices.Contains(all, caller.parent) {
				all = append(all, caller.parent)
			}
		}
	}
	return false
}

// sourceSearch follows a value through locals, variables, outputs, snippets and data sources.
type sourceSearch struct {
	sources
	seen map[hclsyntax.Expression]bool
	// distrustsCallers is set if any variable of a child module counts as generated.
	distrustsCallers bool
}

// follow searches an expression in a block, which may be nil, and within the dynamic blocks over loops.
func (s *sourceSearch) follow(m *module, body *hclsyntax.Body, node hclsyntax.Expression, loops []hclsyntax.Expression) {
	if node == nil || s.seen[node] {
		return
	}
	s.seen[node] = true
	s.isGenerated = s.isGenerated || callsImpure(node)
	for _, reference := range node.Variables() {
		steps := stepsOf(reference[1:])
		if len(steps) == 0 {
			steps = []step{{}}
		}
		switch name := steps[0].name; reference.RootName() {
		case "path", "terraform", "count":
		case "each":
			if _, repeat := repetitionOf(body); repeat != nil && name != "key" {
				s.follow(m, nil, repeat.Expr, nil)
			}
		case "local":
			s.follow(m, nil, m.locals[name].node, nil)
		case "var":
			s.variable(m, name)
		case "module":
			s.outputs(m, steps)
		default:
			if !s.resource(m, reference, node) {
				for _, over := range loops {
					s.follow(m, body, over, loops)
				}
			}
		}
	}
}

func callsImpure(node hclsyntax.Expression) bool {
	call, isCall := node.(*hclsyntax.FunctionCallExpr)
	return isCall && slices.Contains([]string{"bcrypt", "timestamp", "uuid"}, call.Name) || slices.ContainsFunc(expr.Children(node), callsImpure)
}

func (s *sourceSearch) variable(m *module, name string) {
	s.isGenerated = s.isGenerated || s.distrustsCallers && !m.isRoot()
	for _, caller := range m.callers {
		if given := caller.block.Body.Attributes[name]; given != nil {
			s.follow(caller.parent, caller.block.Body, given.Expr, nil)
		}
	}
}

func (s *sourceSearch) outputs(m *module, steps []step) {
	child, selected, _ := m.outputOf(steps)
	if child == nil {
		s.isGenerated = true
		return
	}
	for name, output := range child.outputs {
		if value := output.node.Body.Attributes["value"]; value != nil && (selected == "" || selected == name) {
			s.follow(child, nil, value.Expr, nil)
		}
	}
}

// reportedAddress matches the old attributes with the addresses that a guest reports.
var reportedAddress = regexp.MustCompile(`\.(ipv[46]_addresses|default_ipv[46]_address|ssh_host|network_interface_names)\b|\.ipv[46](\.eth|\["eth)`)

// resource follows a reference within an expression, and reports whether it names a resource or a data source.
func (s *sourceSearch) resource(m *module, reference hcl.Traversal, within hclsyntax.Expression) bool {
	block := m.declarationOf(reference)
	switch res := m.resourceOf(reference); {
	case block == nil:
		return false
	case block.Type == "data":
		s.isDelayed = s.isDelayed || m.isDelayed()
		visitAttributes(block.Body, "", func(_ string, attribute *hclsyntax.Attribute) { s.follow(m, block.Body, attribute.Expr, nil) })
	case res == nil || !res.converts():
		s.isGenerated = true
	case res.role() == mapping.Snippet:
		text, _ := res.textSource()
		s.follow(m, block.Body, text, nil)
	case res.template || res.typ.To == "proxmox_image": // The provider follows them.
	default:
		s.isGenerated = true
		s.readsAddress = s.readsAddress || res.role() == mapping.Guest && reportedAddress.MatchString(m.sourceOf(within))
	}
	return true
}

// declarationOf returns the resource or data source of any provider that a reference starts with, or nil.
func (m *module) declarationOf(reference hcl.Traversal) *hclsyntax.Block {
	names := []string{reference.RootName()}
	for _, each := range stepsOf(reference[1:]) {
		names = append(names, each.name)
	}
	if names[0] != "data" && names[0] != "resource" {
		names = append([]string{"resource"}, names...)
	}
	for _, block := range m.blocks {
		if len(names) > 2 && block.Type == names[0] && slices.Equal(block.Labels, names[1:3]) {
			return block
		}
	}
	return nil
}

// sourceOf returns the text of an expression in one of a module's files.
func (m *module) sourceOf(node hclsyntax.Expression) string {
	for f, block := range m.blocks {
		if block.Range().Filename == node.Range().Filename {
			return f.source(node.Range())
		}
	}
	return ""
}
