package convert

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"terraform-provider-proxmox/internal/convert/expr"
	"terraform-provider-proxmox/internal/convert/mapping"
)

// HandoverFile is the file in each module with the blocks that are needed until the first apply.
const HandoverFile = "pveconvert.tf"

const (
	needsState         = "run pveconvert with -state, or write its import block"
	tokenWithoutSecret = "OpenTofu imports this token without its secret, so secret is null: the token keeps working, but save its value first"
)

// isForgotten reports whether a converted resource is removed from the state instead of moved.
func (r *resource) isForgotten() bool {
	switch r.role() {
	case mapping.Data:
		return false
	case mapping.Moved, mapping.Guest:
		// OpenTofu does not pass a move between equal type names to the provider.
		return r.diskImage || r.module.OpenTofu && r.block.Labels[0] == r.typ.To && !r.typ.SameState
	default:
		return true
	}
}

// handOver writes the blocks that take a resource from the old provider's state.
func (s scope) handOver(res *resource) {
	m, at := s.module, res.block.DefRange()
	instances := m.instancesOf(res.address())
	s.report.unsound(at, res.address(), instances, !res.isForgotten())
	switch {
	case res.data || res.address() == res.newAddress():
		return
	case !res.isForgotten():
		m.handover = append(m.handover, renderBlock("moved", "from = "+res.address()+"\nto = "+res.newAddress()))
		return
	case res.diskImage:
		s.reportDownload(res)
	}
	m.handover = append(m.handover, renderBlock("removed", "from = "+res.address(), "lifecycle {\ndestroy = false\n}"))
	if res.diskImage || res.withoutImport || res.leader != res {
		return
	}
	importer := res
	for _, part := range res.parts {
		if (importer.typ.ImportID == "" || len(instances) == 0) && part.role() == mapping.FirewallPart && part.typ.ImportID != "" {
			importer, instances = part, m.instancesOf(part.address())
		}
	}
	if importer.merged {
		for i := range instances {
			instances[i] = instances[i].asOnly(res.mayHaveNoPart())
		}
		instances = slices.CompactFunc(instances, func(a, b instance) bool { return a.module == b.module })
	}
	s.writeImports(res, importer, instances)
}

// takesOver reports whether a firewall with some attributes is better created than imported. It then
// leaves the aliases and IP sets of others alone.
func takesOver(has func(attribute string) bool) bool {
	return has("aliases") || has("ip_sets")
}

// unsound reports the instances that cannot be handed over as they are.
func (p *report) unsound(at hcl.Range, address string, instances []instance, moved bool) {
	for _, each := range instances {
		switch {
		case each.Deposed != "":
			p.manual(at, each.address(address)+" has a deposed object: apply with the old provider first", "")
		case each.Status == "tainted" && moved:
			p.manual(at, each.address(address)+" is tainted: run terraform untaint before the switch, and replace it afterwards", "")
		}
	}
}

// writeImports imports the instances of importer, which is res or one of its parts, as those of res.
func (s scope) writeImports(res, importer *resource, instances []instance) {
	at := res.block.DefRange()
	if importer.typ.ImportID == "" {
		return
	}
	configured := s.configuredID(importer)
	switch s.chooseImport(res, res.newAddress(), instances, !configured.IsNull()) {
	case noImport:
	case unknownImport:
		s.report.manual(at, res.newAddress()+" must be imported: "+needsState, "")
	case computedImport:
		s.importComputed(res, res.newAddress(), configured)
	case storedImport:
		_, isConstant := configured.Text()
		for _, each := range instances {
			switch id := importer.typ.ImportID.Fill(s.module.facts(nil), each.Attributes.get); {
			case id.IsNull():
			case isConstant:
				s.writeImport("", each.address(res.newAddress()), id)
			default:
				s.importStored(each.address(res.newAddress()), id)
			}
		}
	}
	if res.typ.To == "proxmox_user_token" {
		s.report.manual(at, tokenWithoutSecret, "")
	}
}

func (s scope) writeImport(repetition, to string, id expr.Expr) {
	root := s.module.modules[0]
	root.handover = append(root.handover, renderBlock("import", repetition, "to = "+to+"\nid = "+string(id)))
}

// retireImport comments out an import block whose target has been converted.
func (s scope) retireImport(block *hclsyntax.Block) {
	target := block.Body.Attributes["to"]
	if target == nil {
		return
	}
	base, steps := flatten(target.Expr)
	names := []string{rootOf(base)}
	for _, each := range steps {
		if !each.index {
			names = append(names, each.name)
		}
	}
	m := s.module
	for ; len(names) > 2 && names[0] == "module" && m != nil && m.calls[names[1]] != nil; names = names[2:] {
		m = m.calls[names[1]].child
	}
	if m == nil {
		return
	}
	res := m.byAddress[strings.Join(names, ".")]
	if res == nil || !res.converts() {
		s.file.edits = s.bodyEdits(s.file.edits, block.Body)
		if attribute := block.Body.Attributes["provider"]; attribute != nil && res != nil && !res.settled {
			s.file.edits = append(s.file.edits, replace(attribute.Expr.Range(), m.providers.keptName(res.localName, res.provider)+res.alias))
		}
		return
	}
	end := s.file.afterBlankLines(block.Range().End.Byte)
	s.file.edits = append(s.file.edits, edit{block.Range().Start.Byte, end, ""})
	if len(m.instancesOf(res.address())) > 0 {
		s.report.note(block.DefRange(), "the import block is dropped: "+res.address()+" is in the state")
		return
	}
	s.report.manual(block.Range(), "unless this import was applied, write it for "+res.newAddress()+"; a guest's id is adopt:VMID", s.file.source(block.Range()))
}

// finishHandover writes the module's handover blocks to their file.
func (m *module) finishHandover() {
	if len(m.handover) == 0 {
		return
	}
	heading := "# These blocks hand the state over. Delete this file once every workspace has been applied.\n"
	if slices.ContainsFunc(m.handover, func(block string) bool { return strings.HasPrefix(block, "import ") }) {
		heading += "# Until then, a new instance of an imported resource fails with \"Cannot import\":\n" +
			"# leave that instance out of the for_each of its import block.\n"
	}
	m.appendTo(HandoverFile, heading+"\n"+strings.Join(m.handover, "\n\n"))
}

// appendTo adds blocks to a file of the module, which it creates if necessary.
func (m *module) appendTo(base, blocks string) {
	i := slices.IndexFunc(m.files, func(f *file) bool { return filepath.Base(f.path) == base || filepath.Base(f.path) == tofuTwin(base) })
	if i < 0 {
		first := m.files[0]
		i, m.files = len(m.files), append(m.files, &file{
			path: filepath.Join(filepath.Dir(first.path), base), name: filepath.ToSlash(filepath.Join(m.dir, base)), crlf: first.crlf, body: &hclsyntax.Body{},
		})
	}
	f := m.files[i]
	if f.text != "" || len(f.edits) > 0 {
		blocks = "\n" + blocks
	}
	f.edits = append(f.edits, edit{len(f.text), len(f.text), format(blocks + "\n")})
}

// reportUnseen reports the resources of the state that no converted block accounts for.
func (r *run) reportUnseen() {
	if r.state == nil || len(r.modules[0].files) == 0 {
		return
	}
	for m, resources := range r.state.in {
		for _, address := range slices.Sorted(maps.Keys(resources)) {
			stored := resources[address][0]
			if !r.isUnseen(m, stored) || r.modules[0].providers.hasOurs {
				continue
			}
			r.findings = append(r.findings, Finding{File: r.modules[0].files[0].name, Line: 1, Level: ToDo, Message: "the state has " +
				strings.TrimPrefix(stored.Module+"."+address, ".") + ", which is in none of the files that were read: it stays with its provider, which may destroy it"})
		}
	}
}

func (r *run) isUnseen(m *module, stored *stateResource) bool {
	return len(stored.Instances) > 0 && !strings.Contains(stored.Provider, r.Source) && (m == nil || !m.accountsFor(stored.Type+"."+stored.Name))
}
