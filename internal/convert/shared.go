package convert

import (
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"terraform-provider-proxmox/internal/convert/expr"
	"terraform-provider-proxmox/internal/convert/mapping"
)

// handed is a resource of the state in a module that was converted for another root module. The
// module has its moved or removed block, but imports belong to a root module and its state.
type handed struct {
	typ           *mapping.Type
	address, name string
	block         *hclsyntax.Block
	instances     []instance
}

// handoverBlocks returns the moved and removed blocks of a converted module, by their old addresses.
func (m *module) handoverBlocks() map[string]*hclsyntax.Block {
	if m.handovers == nil {
		m.handovers = map[string]*hclsyntax.Block{}
		for f, block := range m.blocks {
			from := block.Body.Attributes["from"]
			if from != nil && m.providers.hasOurs && (block.Type == "removed" || block.Type == "moved") {
				m.handovers[f.source(from.Expr.Range())] = block
			}
		}
	}
	return m.handovers
}

// accountsFor reports whether a module has a block for an address of the state.
func (m *module) accountsFor(address string) bool {
	return m.byAddress[address] != nil || m.handoverBlocks()[address] != nil || m.providers.hasOurs && m.taken[address]
}

// handedOver returns the resources of an old provider that the state has in a converted module.
func (m *module) handedOver() []handed {
	if m.state == nil || !m.providers.hasOurs || m.modules[0].providers.hasOurs {
		return nil
	}
	var all []handed
	for _, address := range slices.Sorted(maps.Keys(m.state.in[m])) {
		stored := m.state.in[m][address][0]
		provider := providerByType(stored.Type)
		for _, each := range mapping.Providers {
			if strings.Contains(strings.ToLower(stored.Provider), strings.ToLower(each.Source)) {
				provider = each
			}
		}
		if provider == nil || m.byAddress[address] != nil || !m.accountsFor(address) {
			continue
		}
		if typ := provider.Find(stored.Type, false); typ != nil {
			all = append(all, handed{typ, address, stored.Name, m.handoverBlocks()[address], m.instancesOf(address)})
		}
	}
	return all
}

// handOverShared writes this state's imports for a module that was converted before.
func (r *run) handOverShared(m *module) {
	s := scope{run: r, module: m, report: &report{}}
	imported, missing := map[string]bool{}, map[string]handed{}
	for _, each := range m.handedOver() {
		if each.typ.Principal != "" {
			s.importSharedACLs(each)
		}
		if each.block == nil {
			continue
		}
		at := each.block.DefRange()
		s.report.unsound(at, each.address, each.instances, each.block.Type == "moved")
		if each.block.Type == "removed" && each.typ.From == mapping.Holder.From {
			missing[each.address] = handed{typ: &mapping.Holder, address: each.address, block: each.block}
		}
		for _, stored := range each.instances {
			if each.block.Type == "moved" || each.typ.ImportID == "" {
				break
			}
			id := each.typ.ImportID.Fill(expr.Facts{}, stored.Attributes.get)
			key := each.typ.To + string(id) // The parts of a firewall have the same.
			switch address, needsImport := m.successorOf(each, stored, id); {
			case id.IsNull() || imported[key]:
			case address == "":
				missing[key] = each
			case !needsImport:
				imported[key] = true
			default:
				imported[key] = true
				s.importStored(address, id)
			}
		}
		if each.block.Type == "removed" && each.typ.To == "proxmox_user_token" {
			s.report.manual(at, tokenWithoutSecret, "")
		}
	}
	for key, each := range missing {
		if !imported[key] {
			s.report.manual(each.block.DefRange(), "write an import block for the "+each.typ.To+" that replaces "+each.address, "")
		}
	}
	r.findings = append(r.findings, s.report.findings...)
}

// successorOf returns the address of the instance that takes over a removed one, or "" unless the
// names show it.
func (m *module) successorOf(old handed, stored instance, id expr.Expr) (address string, needsImport bool) {
	name := old.name
	if strings.HasPrefix(old.address, old.typ.To+".") {
		name += "_pve"
	}
	kind, _ := id.Text()
	kind, _, _ = strings.Cut(kind, "/")
	for f, block := range m.blocks {
		if block.Type != "resource" || !slices.Equal(block.Labels, []string{old.typ.To, name}) || m.taken[old.typ.To+"."+name+"_2"] {
			continue
		}
		switch scope := block.Body.Attributes["scope"]; {
		case old.typ.Role != mapping.FirewallPart:
		case scope == nil || !strings.Contains(f.source(scope.Expr.Range()), kind+" ="):
			continue
		case !usesInstance(scope.Expr):
			stored = stored.asOnly(block.Body.Attributes["count"] != nil)
		}
		return stored.address(old.typ.To + "." + name), !takesOver(func(name string) bool { return block.Body.Attributes[name] != nil })
	}
	return "", false
}

// importSharedACLs imports the proxmox_acl resources that were acl blocks of a user or group.
func (s scope) importSharedACLs(owner handed) {
	if !slices.ContainsFunc(owner.instances, func(i instance) bool { return len(i.Attributes.blocks("acl")) > 0 }) {
		return
	}
	m, moved := s.module, map[string]bool{}
	for _, block := range m.handoverBlocks() {
		if to := block.Body.Attributes["to"]; to != nil {
			moved[referenceText(to.Expr)] = true
		}
	}
	for f, block := range m.blocks {
		if block.Type != "resource" || len(block.Labels) != 2 || block.Labels[0] != "proxmox_acl" {
			continue
		}
		argument := func(name string) expr.Expr {
			if attribute := block.Body.Attributes[name]; attribute != nil {
				return expr.Cut(f.text, attribute.Expr)
			}
			return ""
		}
		address := "proxmox_acl." + block.Labels[1]
		principal := strings.ReplaceAll(string(argument("principal")), "[", ".")
		if moved[address] || strings.HasSuffix(address, "_pve") || !strings.Contains(principal, owner.typ.To+"."+owner.name+".") {
			continue
		}
		if argument("role") == "each.value.role" && !strings.Contains(principal, ".each.key]") {
			s.importKeyedACLs(owner.instances, address, strings.Contains(principal, aclOwner))
		} else if !s.importStoredACL(owner.instances, address, argument("role"), argument("path")) {
			s.report.manual(block.DefRange(), "write an import block for "+address+", if the entry exists", "")
		}
	}
}
