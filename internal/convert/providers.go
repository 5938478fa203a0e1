package convert

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"terraform-provider-proxmox/internal/convert/expr"
	"terraform-provider-proxmox/internal/convert/mapping"
)

// use is how much a module needs an old provider, in rising order.
type use int

const (
	unused use = iota
	// involves means that resources are moved from it, so init must find it.
	involves
	// forgets means that it must be configured for the first apply.
	forgets
	// keeps means that resources stay with it.
	keeps
)

type useKey struct {
	module   *module
	provider *mapping.Provider
}

// uses reports whether a module, with those that it calls, needs an old provider at least so much.
func (r *run) uses(m *module, provider *mapping.Provider, least use) bool {
	key := useKey{m, provider}
	most, known := r.used[key]
	if known {
		return most >= least
	}
	r.used[key] = unused // For a cycle.
	for _, res := range m.resources {
		switch {
		case res.provider != provider:
		case !res.converts():
			most = keeps
		case res.isForgotten():
			most = max(most, forgets)
		default:
			most = max(most, involves)
		}
	}
	for from, block := range m.handoverBlocks() {
		if name, _, _ := strings.Cut(from, "."); providerByType(name) == provider && !r.modules[0].providers.hasOurs {
			most = max(most, map[string]use{"moved": involves, "removed": forgets}[block.Type])
		}
	}
	for _, block := range m.blocks {
		if block.Type == "removed" && m.providers.nameOf(provider) != "" {
			most = max(most, forgets)
		}
	}
	for _, called := range m.calls {
		if called.child != nil {
			r.uses(called.child, provider, least)
			most = max(most, r.used[useKey{called.child, provider}])
		} else if m.providers.nameOf(provider) != "" && r.mayUseOld(called) {
			most = keeps
		}
	}
	r.used[key] = most
	return most >= least
}

// mayUseOld reports whether a module that was not read may have resources of an old provider.
func (r *run) mayUseOld(called *call) bool {
	return r.state == nil || len(r.state.in[nil]) > 0 || strings.Contains(called.file.source(called.block.Range()), "proxmox")
}

// convertProviders converts a module's requirements, provider blocks, and the providers of its calls.
func (r *run) convertProviders(m *module) {
	written := map[string]bool{}
	for f, block := range m.blocks {
		p := &report{}
		s := r.scopeOf(m, f, block, p)
		switch {
		case m.providers.converts(block):
			f.edits = append(f.edits, replace(block.Range(), s.convertProvider(block, written)))
		case block.Type == "module" && len(block.Labels) == 1 && !m.providers.hasOurs && m.calls[block.Labels[0]].block == block:
			s.convertCall(m.calls[block.Labels[0]])
		}
		r.finishBlock(f, block, p)
	}
	r.writeRequirements(m)
	if !m.isRoot() || m.providers.hasOurs || r.hasProviderBlock() {
		return
	}
	for _, provider := range mapping.Providers {
		if !r.uses(m, provider, involves) {
			continue
		}
		p, tree := &report{}, &node{}
		at := hcl.Range{Filename: m.files[0].name, Start: hcl.InitialPos}
		p.note(at, provider.Variables)
		if !written[""] {
			written[""] = true
			// Without a range the block is not worth it: in a module for others to call it would forbid for_each.
			if r.writeRange(tree, p, at); !tree.isEmpty() {
				m.appendTo("providers.tf", renderBlock(`provider "`+ourName+`"`, tree.lines()...))
			}
		}
		r.findings = append(r.findings, p.findings...)
	}
}

func (r *run) hasProviderBlock() bool {
	return slices.ContainsFunc(r.modules, (*module).hasProviderBlock)
}

func (m *module) hasProviderBlock() bool {
	for _, block := range m.blocks {
		if m.providers.converts(block) {
			return true
		}
	}
	return false
}

// convertProvider returns the text that replaces a provider block. written has the aliases that
// have a block of this provider.
func (s scope) convertProvider(block *hclsyntax.Block, written map[string]bool) string {
	m, at := s.module, block.DefRange()
	provider := m.providers.old[block.Labels[0]].provider
	old := fmt.Sprintf("provider %q ", m.providers.keptName(block.Labels[0], provider)) +
		s.file.apply(block.OpenBraceRange.Start.Byte, block.CloseBraceRange.End.Byte, s.bodyEdits(nil, block.Body))
	var blocks []string
	if alias := constantText(block.Body, "alias"); written[alias] {
		s.report.note(at, "the converted resources of this provider block use the other one's connection")
	} else {
		written[alias] = true
		t := translation{scope: s, shared: &shared{inProvider: true}, body: s.file.readBody(block), at: at}
		tree := &node{}
		t.apply(slices.Concat(providerMeta, provider.Config), tree)
		t.preferToken(tree)
		t.keepComments(tree)
		t.reportLeftovers()
		if tree.find("endpoint") == nil || tree.find("token") == nil && tree.find("token_secret") == nil && tree.find("password") == nil {
			s.report.note(at, provider.Variables)
		}
		s.run.writeRange(tree, s.report, at)
		comments := s.file.commentsBetween(block.Range().Start.Byte, block.Range().End.Byte)
		blocks = append(blocks, s.finishText(`provider "`+ourName+`"`, []string{strings.Join(tree.lines(), "\n")}, comments))
	}
	switch {
	case s.run.uses(m, provider, keeps) || s.run.hasUnseen(m):
		blocks = append(blocks, old)
	case s.run.uses(m, provider, forgets):
		m.handover = append(m.handover, old)
	}
	return format(strings.Join(blocks, "\n\n"))
}

// preferToken leaves a provider block its user and password only while it has no token.
// The old providers ignore a user beside a token, and this one rejects that.
func (t translation) preferToken(tree *node) {
	token := cmp.Or(t.Get("api_token"), t.Get("pm_api_token_secret"))
	lacksToken := t.Fill(`$1 == null || $1 == ""`, token)
	for _, name := range []string{"username", "password"} {
		switch login := tree.find(name); {
		case login == nil:
		case lacksToken == expr.False:
			tree.remove(name)
			t.report.note(t.at, name+": dropped: the token takes precedence")
		default:
			login.value = expr.If(lacksToken, login.value, expr.Null)
		}
	}
}

var providerMeta = []mapping.Row{{From: "alias", To: "alias"}, {From: "for_each", To: "for_each"}, {From: "version", Dropped: "it was the old provider's"}}

// hasUnseen reports whether a root module's state has resources that no block accounts for.
func (r *run) hasUnseen(root *module) bool {
	if r.state == nil || !root.isRoot() {
		return false
	}
	for m, resources := range r.state.in {
		for _, stored := range resources {
			if r.isUnseen(m, stored[0]) {
				return true
			}
		}
	}
	return false
}

// convertCall passes this provider to a local module, and an old one wherever it is still needed.
func (s scope) convertCall(called *call) {
	q, source := s.module.providers, constantText(called.block.Body, "source")
	if called.child == nil && len(q.old) > 0 && s.run.mayUseOld(called) {
		message := "the module is not local, so it is not converted: its resources stay with their provider. To switch them, copy it from " +
			".terraform/modules into your repository and set source to that path before you convert"
		if strings.Contains(strings.ToLower(source), "proxmox") || strings.Contains(source, "pve") {
			s.report.manual(called.block.DefRange(), message, "")
		} else {
			s.report.note(called.block.DefRange(), message)
		}
	}
	if called.child != nil && called.child.isOutside() && !called.child.providers.hasOurs && len(called.child.resources) > 0 {
		s.report.note(called.block.DefRange(), "the module is outside this directory: convert every other configuration that calls it too")
	}
	attribute := called.block.Body.Attributes["providers"]
	if attribute == nil {
		return
	}
	object, ok := attribute.Expr.(*hclsyntax.ObjectConsExpr)
	if !ok {
		return
	}
	passed := map[string]bool{}
	for _, each := range object.Items {
		childName, childAlias := splitProvider(s.file.source(each.KeyExpr.Range()))
		name, alias := splitProvider(s.file.source(each.ValueExpr.Range()))
		if q.old[name] == nil {
			continue
		}
		provider := q.old[name].provider
		var entries []string
		if called.child != nil && !passed[childAlias] {
			entries, passed[childAlias] = append(entries, ourName+childAlias+" = "+ourName+alias), true
		}
		if called.child != nil {
			childName = called.child.providers.keptName(childName, provider)
		}
		if called.child == nil || s.run.uses(called.child, provider, keeps) {
			entries = append(entries, childName+childAlias+" = "+q.keptName(name, provider)+alias)
		}
		at := hcl.RangeBetween(each.KeyExpr.Range(), each.ValueExpr.Range())
		if len(entries) == 0 { // The separator goes with the entry.
			at.End.Byte = len(s.file.text) - len(strings.TrimLeft(s.file.text[at.End.Byte:], " ,"))
		}
		s.file.edits = append(s.file.edits, replace(at, strings.Join(entries, ", ")))
	}
}

func splitProvider(reference string) (name, alias string) {
	name, alias, _ = strings.Cut(strings.Trim(reference, `"`), ".")
	return name, strings.TrimSuffix("."+alias, ".")
}
