package convert

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"terraform-provider-proxmox/internal/convert/expr"
	"terraform-provider-proxmox/internal/convert/mapping"
)

// convertOutput rewrites an output, and records whether its value has changed. An output may be a
// whole resource if all of its readers are in this configuration, where they are rewritten.
func (s scope) convertOutput(block *hclsyntax.Block) {
	m, name := s.module, block.Labels[0]
	if m.isRoot() || m.isOutside() || m.wholeOutput(name) == nil {
		s.file.edits = append(s.file.edits, s.outputEdits(block)...)
	} else {
		value := block.Body.Attributes["value"]
		others := &hclsyntax.Body{Attributes: maps.Clone(block.Body.Attributes), Blocks: block.Body.Blocks}
		delete(others.Attributes, value.Name)
		s.file.edits = s.edits(s.bodyEdits(s.file.edits, others), value.Expr, true)
		s.report.note(value.SrcRange, "the output's attributes now have other names: its readers in this configuration are converted or listed")
	}
	if len(s.report.findings) > 0 {
		m.changedOutputs[name] = len(s.report.problems()) > 0 || m.wholeOutput(name) != nil
	}
}

// isOutside reports whether a module is outside the root module's directory, so that others may call it.
func (m *module) isOutside() bool { return strings.HasPrefix(m.dir, "..") }

// wholeOutput returns the resource that an output is as a whole, or nil. It must have remained a resource of its own.
func (m *module) wholeOutput(name string) *referent {
	key := "output." + name
	found, known := m.aliases[key]
	if output, declared := m.outputs[name]; declared && !known {
		if m.aliases == nil {
			m.aliases = map[string]*referent{}
		}
		m.aliases[key] = nil // For a cycle.
		found = scope{module: m}.referentOf(output.node.Body.Attributes["value"].Expr)
		m.aliases[key] = found
	}
	if found == nil || !found.resource.converts() || found.resource.role() != mapping.Guest && found.resource.role() != mapping.Moved {
		return nil
	}
	return found
}

// outputOf resolves the steps after `module`. It returns the local module that they name, or nil,
// and the output with the number of steps up to it, or "" if they end before one.
func (m *module) outputOf(steps []step) (child *module, output string, used int) {
	if len(steps) == 0 || m.calls[steps[0].name] == nil {
		return nil, "", 0
	}
	called := m.calls[steps[0].name]
	used = 2
	if _, repeat := repetitionOf(called.block.Body); repeat != nil {
		used++
	}
	if len(steps) < used {
		return called.child, "", 0
	}
	return called.child, steps[used-1].name, used
}

// outputHead is [scope.head] for a reference to a module's output.
func (s scope) outputHead(steps []step) (*referent, int, expr.Expr) {
	child, output, used := s.module.outputOf(steps)
	if child == nil || child.wholeOutput(output) == nil || steps[1].splat {
		return nil, 0, ""
	}
	text := expr.Expr("")
	if s.file != nil { // Otherwise only the referent is wanted.
		text = "module" + s.stepsText(steps[:used])
	}
	return child.wholeOutput(output), used, text
}

// reportReaders lists the readers of a module's changed outputs that were not rewritten.
func (r *run) reportReaders(m *module) {
	for _, name := range slices.Sorted(maps.Keys(m.changedOutputs)) {
		whole := m.wholeOutput(name)
		trail := outputTrail{run: r, hasToDo: whole == nil || whole.resource.module.isOutside(), seen: map[outputVisit]bool{}}
		trail.follow(outputVisit{m, name, m.changedOutputs[name]})
	}
}

// outputTrail follows a changed output through the modules. Handing it on is one to-do, however far it goes.
type outputTrail struct {
	*run
	hasToDo bool
	seen    map[outputVisit]bool
}

// outputVisit is an output on a trail. If mayBreak is set, its readers are left to do.
type outputVisit struct {
	module   *module
	name     string
	mayBreak bool
}

func (t *outputTrail) follow(visit outputVisit) {
	if t.seen[visit] {
		return
	}
	t.seen[visit] = true
	m, name := visit.module, visit.name
	mention := regexp.MustCompile(`[."]` + regexp.QuoteMeta(name) + `\b`)
	for _, caller := range m.callers {
		for f, block := range caller.parent.blocks {
			visitReferences(block.Body, func(at hcl.Range, root string, steps []step) {
				child, output, _ := caller.parent.outputOf(steps)
				isRewritten := output == name && m.wholeOutput(name) != nil && !steps[1].splat
				if root != "module" || child != m || steps[0].name != caller.block.Labels[0] || output != "" && output != name || isRewritten {
					return
				}
				// A module that is used as a whole may have that output read, or only others.
				mayBreak := visit.mayBreak && mention.MatchString(f.source(block.Range()))
				isLeft := mayBreak && (!t.hasToDo || !caller.parent.onlyPassesOn(at))
				t.hasToDo = t.hasToDo || isLeft
				t.findings = append(t.findings, Finding{
					File: f.name, Line: at.Start.Line, Level: ToDoIf(isLeft), Message: "check this reader of module." + steps[0].name + ": its output " + name + " has changed",
				})
				if block.Type == "output" && len(block.Labels) == 1 {
					t.follow(outputVisit{caller.parent, block.Labels[0], mayBreak})
				}
			})
		}
	}
}

// onlyPassesOn reports whether a range is in an output or a local that reads nothing within the outputs of modules.
func (m *module) onlyPassesOn(at hcl.Range) bool {
	isOutput := func(name string) bool {
		for _, called := range m.calls {
			if called.child != nil && called.child.outputs[name].node != nil {
				return true
			}
		}
		return false
	}
	for f, block := range m.blocks {
		if block.Type != "output" && block.Type != "locals" || !block.Range().Overlaps(at) {
			continue
		}
		for _, attribute := range block.Body.Attributes {
			if attribute.SrcRange.Overlaps(at) {
				return !slices.ContainsFunc(attributeAccess.FindAllStringSubmatch(f.source(attribute.SrcRange), -1), func(match []string) bool {
					return match[1] != "var" && match[1] != "local" && match[1] != "module" && !isOutput(match[2])
				})
			}
		}
	}
	return false
}

// visitReferences calls visit for the references whose values a body uses.
func visitReferences(body *hclsyntax.Body, visit func(at hcl.Range, root string, steps []step)) {
	visitAttributes(body, "", func(_ string, attribute *hclsyntax.Attribute) {
		if attribute.Name != "depends_on" {
			referencesIn(attribute.Expr, visit)
		}
	})
}

func referencesIn(node hclsyntax.Expression, visit func(at hcl.Range, root string, steps []step)) {
	base, steps := flatten(node)
	children := expr.Children(node)
	if root := rootOf(base); root != "" {
		visit(node.Range(), root, steps)
		children = nil
		for _, each := range steps {
			if each.key != nil {
				children = append(children, each.key)
			}
		}
	}
	for _, child := range children {
		referencesIn(child, visit)
	}
}
