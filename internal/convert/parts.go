package convert

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"terraform-provider-proxmox/internal/convert/expr"
	"terraform-provider-proxmox/internal/convert/mapping"
)

// groupParts decides which resources are absorbed by another's block, and names the rest.
func (c *config) groupParts() {
	// The parts of the cluster's or a node's firewall may be spread over modules.
	firewalls := map[firewallKey]*resource{}
	for _, m := range c.modules {
		guests := m.guestsByVMID()
		for _, res := range m.resources {
			switch {
			case !res.converts() || res.leader != res:
			case res.role() == mapping.GuestPart:
				res.stays = res.attachToGuest(guests)
			case res.role() == mapping.FirewallPart:
				res.attachToFirewall(firewalls)
			}
		}
	}
	for _, m := range c.modules {
		for _, res := range m.resources {
			if res.converts() && res.leader == res && res.role() == mapping.FirewallPart {
				res.mergeInstances()
			}
			if res.converts() && res.leader == res {
				res.rename()
			}
		}
	}
}

// hasBehavior reports whether a resource has blocks that would act on whatever absorbs it.
func (r *resource) hasBehavior() bool {
	return slices.ContainsFunc(r.block.Body.Blocks, func(b *hclsyntax.Block) bool { return slices.Contains(behaviors, b.Type) })
}

// repetitionText returns a resource's count or for_each without spaces, or "".
func (r *resource) repetitionText() string {
	if _, repeat := repetitionOf(r.block.Body); repeat != nil {
		return strings.Join(strings.Fields(r.file.source(repeat.SrcRange)), "")
	}
	return ""
}

var (
	instanceKeys = map[string]string{"count": "count.index", "for_each": "each.key"}
	vmidInID     = regexp.MustCompile(`^"(?:vm:|ct:)?(?:([0-9]+)|\$\{(.*?)\})(?:-[0-9]+|-\$\{.*\})?"$`)
)

// vmidKey is equal for resources that are repeated alike and compute a VMID alike, also in "vm:…" and "…-0".
func (r *resource) vmidKey(vmid hclsyntax.Expression) string {
	return r.repetitionText() + " " + r.vmidText(vmid)
}

func (r *resource) vmidText(vmid hclsyntax.Expression) string {
	return vmidInID.ReplaceAllString(r.file.source(vmid.Range()), "$1$2")
}

// guestsByVMID returns the converted guests by their vmidKey, which is nil if several share it.
func (m *module) guestsByVMID() map[string]*resource {
	guests := map[string]*resource{}
	for _, res := range m.resources {
		if vmid := res.block.Body.Attributes["vm_id"]; vmid != nil && res.converts() && res.role() == mapping.Guest {
			key := res.vmidKey(vmid.Expr)
			if _, shared := guests[key]; shared {
				res = nil
			}
			guests[key] = res
		}
	}
	return guests
}

// attachToGuest makes a part an attribute of the guest that it names, or returns why it cannot.
func (r *resource) attachToGuest(guests map[string]*resource) string {
	const byHand = ": set the guest's attribute, and write a removed block"
	owner := r.block.Body.Attributes[r.typ.Owner]
	if owner == nil {
		return "it names no guest"
	}
	guest, index := r.guestIn(owner.Expr)
	if guest == nil {
		kind, _ := repetitionOf(r.block.Body)
		guest, index = guests[r.vmidKey(owner.Expr)], instanceKeys[kind]
	}
	if guest == nil {
		guest = r.guestOfSameEntries(owner.Expr)
	}
	if guest == nil || r.hasBehavior() || guest.alias != r.alias {
		return "it is not plainly part of one converted guest of this module" + byHand
	}
	overGuests := r.repetitionText() != guest.repetitionText() && strings.Contains(r.repetitionText(), "proxmox_")
	for _, attribute := range r.block.Body.Attributes {
		for _, variable := range attribute.Expr.Variables() {
			fromGuest := r.module.resourceOf(variable) == guest || variable.RootName() == "each" && overGuests
			if fromGuest && !slices.Contains([]string{r.typ.Owner, "for_each", "count", "depends_on"}, attribute.Name) {
				return "its " + attribute.Name + " depends on the guest" + byHand
			}
		}
	}
	r.merged = r.typ.From == "replication" && r.repeats() && !guest.repeats() && !overGuests // One job for each target.
	if r.only = r.instancesOf(guest, index); r.only == "" && !r.merged {
		return "it is not repeated like its guest" + byHand
	}
	r.leader, guest.parts = guest, append(guest.parts, r)
	return ""
}

// guestIn returns the one guest that an expression refers to, and the source of its index.
func (r *resource) guestIn(node hclsyntax.Expression) (guest *resource, index string) {
	if template, ok := node.(*hclsyntax.TemplateExpr); ok && len(template.Parts) > 1 {
		if node = template.Parts[0]; textOf(node) != "" { // "vm:100" has a prefix, and "100-0" has none.
			node = template.Parts[1]
		}
	}
	s := scope{module: r.module}
	if name, repeat := repetitionOf(r.block.Body); name == "for_each" {
		s = s.with("each", binding{pair: true, referent: s.elementOf(repeat.Expr)})
	}
	base, steps := flatten(expr.Unwrap(node))
	found, used, _ := s.head(base, steps)
	if found == nil || found.resource.role() != mapping.Guest {
		return nil, ""
	}
	switch rest := steps[used:]; {
	case rootOf(base) == "each":
		index = "each.key"
	case found.many && len(rest) > 0 && rest[0].key != nil:
		index = r.file.source(rest[0].key.Range())
	case found.many && len(rest) > 0:
		index = strings.Trim(rest[0].text, "[]")
	}
	return found.resource, index
}

// instancesOf returns the condition for the guest's instances that a part applies to, or "".
func (r *resource) instancesOf(guest *resource, index string) expr.Expr {
	kind, repeat := repetitionOf(r.block.Body)
	guestKind, _ := repetitionOf(guest.block.Body)
	key := instanceKeys[guestKind]
	_, constant := expr.Expr(index).Text()
	source := expr.Expr("")
	if repeat != nil {
		source = expr.Cut(r.file.text, repeat.Expr)
		if index == key && (r.repetitionText() == guest.repetitionText() || string(source) == guest.address() || string(source) == "length("+guest.address()+")") {
			return expr.True
		}
		if strings.Contains(string(source), "proxmox_") {
			return ""
		}
	}
	switch {
	case repeat == nil && guestKind == "":
		return expr.True
	case repeat == nil && constant:
		return expr.Expr(key + " == " + index)
	case kind == "count" && guestKind == "":
		return source.Operand() + " > 0"
	case kind == "count" && index == key:
		return "count.index < " + source.Operand()
	case kind == "for_each" && index == key:
		return "contains([for key, _ in " + source.Branch() + " : key], each.key)"
	}
	return ""
}

// firewallKey identifies a firewall as far as the configuration shows it.
type firewallKey struct {
	// module is nil if the scope means the same in all modules.
	module       *module
	alias, scope string
}

func (r *resource) firewallKey() (key firewallKey, perInstance bool) {
	names := []string{"vm_id", "container_id", "node_name"}
	if strings.HasSuffix(r.typ.From, "security_group") {
		names = []string{"name"}
	}
	key.alias = r.alias
	for _, name := range names {
		attribute := r.block.Body.Attributes[name]
		if attribute == nil {
			continue
		}
		if name == "container_id" && !r.servesBothKinds(attribute.Expr) {
			name = "vm_id"
		}
		key.scope = name + "=" + r.scopeText(attribute.Expr)
		if perInstance = usesInstance(attribute.Expr); perInstance {
			key.scope += " " + r.repetitionText()
		}
		if len(attribute.Expr.Variables()) > 0 {
			key.module = r.module
		}
		break
	}
	return key, perInstance
}

// scopeText is equal for arguments that name the same guest, node or security group.
func (r *resource) scopeText(argument hclsyntax.Expression) string {
	text := r.file.source(expr.Unwrap(argument).Range())
	return strings.TrimSuffix(strings.TrimSuffix(text, ".id"), ".vm_id")
}

const mergeByHand = ": merge the parts into one proxmox_firewall, and write removed blocks"

// attachToFirewall joins a part to the others of its scope. If they do not add up to one resource,
// all stay, because a proxmox_firewall would remove what the others manage.
func (r *resource) attachToFirewall(firewalls map[firewallKey]*resource) {
	key, _ := r.firewallKey()
	leader := firewalls[key]
	if leader == nil {
		leader, firewalls[key] = r, r
	} else {
		r.leader, leader.parts = leader, append(leader.parts, r)
	}
	others := append([]*resource{leader}, leader.parts...)
	others = others[:len(others)-1]
	switch {
	case !leader.converts():
		r.stays = leader.stays
	case leader.module != r.module || key.module == nil && r.module.isRepeated():
		r.keep("its firewall has parts in several modules" + mergeByHand)
	case r.typ.From == "firewall_rules" && slices.ContainsFunc(others, func(o *resource) bool { return o.typ == r.typ }):
		r.keep("its firewall has several lists of rules" + mergeByHand)
	case len(others) > 0 && (r.hasBehavior() || leader.hasBehavior()):
		r.keep("a part of its firewall has a lifecycle block or a provisioner" + mergeByHand)
	case r.typ.From == "firewall_ipset" && strings.Contains(r.file.source(r.block.Range()), "ipfilter-"):
		r.keep("an IP filter is spoof_protection here" + mergeByHand)
	}
}

// mergeInstances makes one firewall of parts that are not repeated together with their scope.
func (r *resource) mergeInstances() {
	parts := append([]*resource{r}, r.parts...)
	isOddOne := func(part *resource) bool { return part.isMany() || part.repetitionText() != r.repetitionText() }
	if _, perInstance := r.firewallKey(); perInstance || !slices.ContainsFunc(parts, isOddOne) {
		return
	}
	for _, part := range parts {
		if part.merged = part.repeats(); part.isMany() && !part.isMergedEntry() || part.hasBehavior() {
			part.keep("the parts of its firewall are not repeated together with their scope" + mergeByHand)
		}
	}
}

// isMany reports whether a resource may have more than one instance.
func (r *resource) isMany() bool {
	kind, repeat := repetitionOf(r.block.Body)
	return kind == "for_each" || kind == "count" && !r.isOptional(repeat.Expr)
}

// isMergedEntry reports whether each instance has become an alias or IP set of one firewall.
func (r *resource) isMergedEntry() bool {
	return r.merged && (r.typ.From == "firewall_alias" || r.typ.From == "firewall_ipset")
}

// mayHaveNoPart reports whether all parts of a firewall are merged, and so may have no instance.
func (r *resource) mayHaveNoPart() bool {
	return r.merged && !slices.ContainsFunc(r.parts, func(part *resource) bool { return !part.merged })
}

// countOfMerged returns the count of a firewall that exists only while one of its parts does, or "".
func (s scope) countOfMerged(res *resource) string {
	if !res.mayHaveNoPart() {
		return ""
	}
	exists := expr.False
	for _, part := range append([]*resource{res}, res.parts...) {
		exists = expr.Or(exists, s.run.scopeOf(s.module, part.file, part.block, s.report).instancesOf(part).occurs())
	}
	return "count = " + string(expr.If(exists, "1", "0")) + "\n"
}

// instancesInLeader returns the instances of a resource that one instance of its leader stands for.
func (s scope) instancesInLeader(res *resource) instances {
	if res.merged {
		return s.instancesOf(res)
	}
	one := instances{condition: cmp.Or(res.only, expr.True), scope: s}
	if kind, repeat := repetitionOf(res.block.Body); kind == "for_each" && one.condition != expr.True {
		values := s.text(repeat.Expr)
		if typ := s.frame.facts().Type(repeat.Expr); !typ.IsMapType() && !typ.IsObjectType() { // A set has no index.
			values = "{ for key, value in " + values.Branch() + " : key => value }"
		}
		one.scope = s.with("each", binding{pair: true, key: "each.key", value: values.Operand() + "[each.key]"})
	}
	return one
}

// isOptional reports whether a count is `condition ? 1 : 0`.
func (r *resource) isOptional(count hclsyntax.Expression) bool {
	choice, ok := expr.Unwrap(count).(*hclsyntax.ConditionalExpr)
	if !ok {
		return false
	}
	branches := r.file.source(choice.TrueResult.Range()) + r.file.source(choice.FalseResult.Range())
	return branches == "10" || branches == "01"
}

// isRepeated reports whether a module may have several instances.
func (m *module) isRepeated() bool {
	for seen := 0; len(m.callers) == 1 && seen < len(m.modules); seen++ {
		if name, _ := repetitionOf(m.callers[0].block.Body); name == "for_each" {
			return true
		}
		m = m.callers[0].parent
	}
	return len(m.callers) > 0
}

// awaitFirewall makes the firewall at hand, if it is one, wait for the one that has a part.
func (s scope) awaitFirewall(part *resource) {
	if s.owner != nil && s.owner.converts() && s.owner.role() == mapping.FirewallPart && part.role() == mapping.FirewallPart {
		s.owner.leader.follows(part.leader)
	}
}

// follows records that a firewall names an alias or set of another.
func (r *resource) follows(other *resource) {
	if other != r && !slices.Contains(r.after, other) {
		r.after = append(r.after, other)
	}
}
