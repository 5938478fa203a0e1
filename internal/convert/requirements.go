package convert

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"terraform-provider-proxmox/internal/convert/expr"
	"terraform-provider-proxmox/internal/convert/mapping"
)

// requirements are a module's providers for Proxmox VE.
type requirements struct {
	// block is required_providers, if the module has it.
	block placed[*hclsyntax.Block]
	// old has the old providers by their local names.
	old map[string]*requirement
	// hasOurs is set if the module already requires this provider. What it has left with an old
	// provider then stays there.
	hasOurs bool
	// ours are the local names of this provider.
	ours []string
}

// requirement is an old provider. Its attribute is nil if the module does not declare it.
type requirement struct {
	provider  *mapping.Provider
	attribute *hclsyntax.Attribute
	// entries are the sources of source, version and configuration_aliases.
	entries map[string]expr.Expr
}

func (m *module) readRequirements() error {
	q := &m.providers
	q.old = map[string]*requirement{}
	undecided := map[string]*requirement{ourName: {entries: map[string]expr.Expr{}}}
	for f, block := range m.blocks {
		for _, nested := range block.Body.Blocks {
			if block.Type != "terraform" || nested.Type != "required_providers" {
				continue
			}
			if q.block.node != nil {
				return fmt.Errorf("%s:%d: a module may have only one required_providers block", f.name, nested.Range().Start.Line)
			}
			q.block = placed[*hclsyntax.Block]{f, nested}
		}
	}
	if q.block.node != nil {
		for name, attribute := range q.block.node.Body.Attributes {
			required := &requirement{attribute: attribute, entries: entriesOf(q.block.file, attribute)}
			source, _ := required.entries["source"].Text()
			source = "/" + strings.ToLower(source)
			delete(undecided, name)
			i := slices.IndexFunc(mapping.Providers, func(p *mapping.Provider) bool { return strings.HasSuffix(source, "/"+strings.ToLower(p.Source)) })
			switch {
			case strings.HasSuffix(source, "/"+m.Source):
				q.hasOurs, q.ours = true, append(q.ours, name)
			case i >= 0:
				required.provider, q.old[name] = mapping.Providers[i], required
			case name == ourName || strings.HasSuffix(source, "/proxmox"):
				undecided[name] = required
			}
		}
	}
	m.recognize(undecided)
	if other := undecided[ourName]; other != nil && other.attribute != nil && q.old[ourName] == nil && len(q.old) > 0 {
		return fmt.Errorf("%s:%d: the local name %s belongs to an unknown provider: rename it", q.block.file.name, other.attribute.SrcRange.Start.Line, ourName)
	}
	return nil
}

// recognize tells forks and undeclared providers by their types and arguments.
func (m *module) recognize(undecided map[string]*requirement) {
	for f, block := range m.blocks {
		name, provider := "", (*mapping.Provider)(nil)
		switch {
		case isResource(block):
			name, _ = providerOf(f, block)
			provider = providerByType(block.Labels[0])
		case block.Type == "provider" && len(block.Labels) == 1 && block.Body.Attributes["pm_api_url"] != nil:
			name, provider = block.Labels[0], mapping.Telmate
		}
		if required := undecided[name]; required != nil && provider != nil && required.provider == nil {
			required.provider, m.providers.old[name] = provider, required
		}
	}
}

func entriesOf(f *file, attribute *hclsyntax.Attribute) map[string]expr.Expr {
	object, ok := attribute.Expr.(*hclsyntax.ObjectConsExpr)
	if !ok {
		return map[string]expr.Expr{"version": expr.Cut(f.text, attribute.Expr)}
	}
	entries := map[string]expr.Expr{}
	for _, entry := range object.Items {
		name, _ := keyOf(entry)
		entries[name] = expr.Cut(f.text, entry.ValueExpr)
	}
	return entries
}

// names returns the local names of the old providers, in order.
func (q requirements) names() []string { return slices.Sorted(maps.Keys(q.old)) }

// nameOf returns the local name of an old provider, or "".
func (q requirements) nameOf(provider *mapping.Provider) string {
	for _, name := range q.names() {
		if q.old[name].provider == provider {
			return name
		}
	}
	return ""
}

// textOf returns the source of an old provider's version constraint.
func (q requirements) textOf(provider *mapping.Provider) string {
	if required := q.old[q.nameOf(provider)]; required != nil {
		return string(required.entries["version"])
	}
	return ""
}

// keptName returns the local name that an old provider has after the conversion.
func (q requirements) keptName(name string, provider *mapping.Provider) string {
	if name != ourName && name != "" {
		return name
	}
	if other := q.nameOf(provider); other != ourName && other != "" {
		return other
	}
	kept := provider.Name
	for q.block.node != nil && q.block.node.Body.Attributes[kept] != nil {
		kept += "_old"
	}
	return kept
}

// converts reports whether a block is a provider block that is converted.
func (q requirements) converts(block *hclsyntax.Block) bool {
	return block.Type == "provider" && len(block.Labels) == 1 && q.old[block.Labels[0]] != nil && !q.hasOurs
}

var aliasName = regexp.MustCompile(`[\w-]+(\.[\w-]+)`)

// entry returns a line of required_providers.
func entry(name string, source, version expr.Expr, aliases []string) string {
	n := &node{}
	n.at(0, "source").set(source, false)
	if version != "" {
		n.at(0, "version").set(version, false)
	}
	if slices.Sort(aliases); len(aliases) > 0 {
		n.at(0, "configuration_aliases").set(expr.Expr("["+name+strings.Join(slices.Compact(aliases), ", "+name)+"]"), false)
	}
	return name + " = " + string(n.render())
}

func (r *requirement) aliases() []string {
	var all []string
	for _, found := range aliasName.FindAllStringSubmatch(string(r.entries["configuration_aliases"]), -1) {
		all = append(all, found[1])
	}
	return all
}

// writeRequirements requires this provider, and the old ones where they are still needed.
func (r *run) writeRequirements(m *module) {
	q := m.providers
	var lines, aliases []string
	var edits []edit
	for _, provider := range mapping.Providers {
		name := q.nameOf(provider)
		stays := r.uses(m, provider, keeps)
		if name == "" && (stays && len(m.resources) > 0 || m.isRoot() && r.uses(m, provider, involves)) {
			lines = append(lines, entry(q.keptName(name, provider), expr.String(provider.Source), "", nil))
		}
	}
	for _, name := range q.names() {
		required := q.old[name]
		if q.hasOurs {
			break
		}
		aliases = append(aliases, required.aliases()...)
		source, text := required.entries["source"], ""
		if source == "" {
			source = expr.String(required.provider.Source)
		}
		kept, version := q.keptName(name, required.provider), required.entries["version"]
		switch {
		case kept != name && q.old[kept] != nil:
		case r.uses(m, required.provider, keeps):
			text = entry(kept, source, version, required.aliases())
		case m.isRoot() || m.hasProviderBlock() && r.uses(m, required.provider, forgets) || version != "" && r.modules[0].providers.textOf(required.provider) == "":
			text = "# Needed until the first apply, because the state refers to it.\n" + entry(kept, source, version, nil)
		}
		if required.attribute != nil {
			edits = append(edits, replace(required.attribute.SrcRange, ""))
			lines = append(lines, q.block.file.commentsBetween(required.attribute.SrcRange.Start.Byte, required.attribute.SrcRange.End.Byte)...)
		}
		if text != "" {
			lines = append(lines, text)
		}
	}
	if !q.hasOurs && (len(q.old) > 0 || len(lines) > 0) {
		lines = append([]string{entry(ourName, expr.String(r.Source), "", aliases)}, lines...)
	}
	if len(lines) > 0 {
		m.placeRequirements(strings.Join(lines, "\n"), edits)
	}
}

// placeRequirements puts lines into required_providers, in place of the entries that the edits remove.
func (m *module) placeRequirements(lines string, edits []edit) {
	f, block := m.providers.block.file, m.providers.block.node
	if block == nil {
		m.appendTo("versions.tf", renderBlock("terraform", renderBlock("required_providers", lines)))
		return
	}
	if sortEdits(edits); len(edits) > 0 {
		edits[0].text, lines = lines, ""
	}
	inner := strings.TrimSpace(f.apply(block.OpenBraceRange.End.Byte, block.CloseBraceRange.Start.Byte, edits))
	text := format(renderBlock("terraform", renderBlock("required_providers", strings.TrimSpace(inner+"\n"+lines))))
	text = strings.TrimSpace(strings.TrimSuffix(strings.TrimPrefix(text, "terraform {"), "}"))
	f.edits = append(f.edits, replace(block.Range(), text))
}
