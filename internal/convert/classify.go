package convert

import (
	"cmp"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"terraform-provider-proxmox/internal/convert/expr"
	"terraform-provider-proxmox/internal/convert/mapping"
)

// ourName is this provider's local name in a converted module.
const ourName = "proxmox"

// resource is a resource or data source of an old provider.
type resource struct {
	module *module
	file   *file
	block  *hclsyntax.Block
	data   bool
	// provider is its provider, which the module calls localName, with an alias such as ".west" or "".
	provider         *mapping.Provider
	localName, alias string
	// typ is nil for an unknown type.
	typ *mapping.Type
	// name is the new name.
	name string
	// hasUnknownKind is set for a firewall whose vm_id may name a VM or a container.
	hasUnknownKind bool
	// stays says why it stays with its provider. If settled is set, an earlier run or the user decided so.
	stays   string
	settled bool

	// leader is the resource whose block absorbs this one: itself, the first part of the same
	// firewall, or a guest. A leader's parts are the others that it absorbs.
	leader *resource
	parts  []*resource
	// only is the condition for the guest's instances to which a part applies.
	only expr.Expr
	// withoutImport is set for a firewall that is created, and takes over what it configures.
	withoutImport bool
	// merged is set for a part whose instances add up to one value of each attribute.
	merged bool
	// standIn is the name of the local that references read in its place, or "".
	standIn string
	// after are the firewalls whose aliases or sets a firewall names.
	after []*resource

	// snippets are the files that a VM has as cloud-init data. Its typ is seeded if they become its
	// seed, and otherwise plain.
	snippets      []*resource
	plain, seeded *mapping.Type
	// snippetsOf has them by the arguments that name them.
	snippetsOf map[string][]*resource
	// seedHasAddresses is set if references can read the addresses from the seed, and seedIsOptional if
	// some instances have no snippet.
	seedHasAddresses, seedIsOptional bool
	// inherited has the attributes of a clone that may be null in place of [mapping.Type.Inherits].
	inherited []string

	// held has the disks of a holder.
	held []heldDisk
	// diskImage is set for a disk image that is stored with the content type iso.
	diskImage bool
	// template is set for a guest that is converted as a template.
	template      bool
	addressesRead bool
	// templateName, aclNames and triggerName are the names of the blocks that were added beside it.
	templateName string
	aclNames     []string
	triggerName  string
	// localNames has the names of the locals that were added for it, by their arguments.
	localNames map[string]string
}

func (r *resource) converts() bool { return r.stays == "" && !r.settled }

func (r *resource) role() mapping.Role { return r.typ.Role }

// isPoolStorage reports whether a resource adds a storage to a pool, and not a guest.
func (r *resource) isPoolStorage() bool {
	has := func(name string) bool {
		return r.block.Body.Attributes[name] != nil && !isNull(r.block.Body.Attributes[name].Expr)
	}
	return r.typ != nil && r.typ.From == mapping.PoolStorage.From && has("storage_id") && !has("vm_id")
}

func (r *resource) repeats() bool {
	_, repeat := repetitionOf(r.block.Body)
	return repeat != nil
}

func (r *resource) prefix() string {
	if r.data {
		return "data."
	}
	return ""
}

func (r *resource) address() string { return r.prefix() + r.block.Labels[0] + "." + r.block.Labels[1] }

func (r *resource) newAddress() string {
	return r.leader.prefix() + r.leader.typ.To + "." + r.leader.name
}

// stored returns the attributes of the resource's instances in the state.
func (r *resource) stored() []stateObject {
	var all []stateObject
	for _, each := range r.module.instancesOf(r.address()) {
		all = append(all, each.Attributes)
	}
	return all
}

// currentValue returns the one value that the state, or else the configuration, has for an
// argument, or "".
func (r *resource) currentValue(name string) expr.Expr {
	var all []expr.Expr
	for _, stored := range r.stored() {
		all = append(all, stored.get(name))
	}
	if argument := r.block.Body.Attributes[name]; len(all) == 0 && argument != nil {
		for _, origin := range r.module.facts(r.block.Body).Of(argument.Expr) {
			if origin.Value.IsWhollyKnown() {
				all = append(all, expr.Literal(origin.Value))
			} else if !origin.Input || origin.Required {
				return ""
			}
		}
	}
	if all = slices.Compact(all); len(all) != 1 || all[0].IsNull() {
		return ""
	}
	return all[0]
}

// hasContent reports whether a file has a content type today.
func (r *resource) hasContent(content string) bool {
	if constant := constantText(r.block.Body, "content_type"); constant != "" {
		return constant == content
	}
	return r.currentValue("content_type") == expr.String(content)
}

// providerLine returns the provider argument of the converted block, or "".
func (r *resource) providerLine() string {
	if r.alias == "" {
		return ""
	}
	return "provider = " + ourName + r.alias + "\n"
}

// keep leaves a resource with its provider, and with it the other parts of its firewall.
func (r *run) keep(res *resource, why string) {
	if res.converts() {
		res.keep(why)
		r.again = true
	}
}

func (r *resource) keep(why string) {
	r.stays = why
	if r.typ == nil || r.role() == mapping.GuestPart {
		return
	}
	for _, part := range append([]*resource{r.leader}, r.leader.parts...) {
		part.stays = cmp.Or(part.stays, "it belongs with "+r.address()+", which stays")
	}
}

// providerOf returns the local name and alias of a block's provider. The alias includes an index.
func providerOf(f *file, block *hclsyntax.Block) (name, alias string) {
	if attribute := block.Body.Attributes["provider"]; attribute != nil {
		name, alias, _ = strings.Cut(strings.Trim(f.source(attribute.Expr.Range()), `"`), ".")
		return name, strings.TrimSuffix("."+alias, ".")
	}
	name, _, _ = strings.Cut(block.Labels[0], "_")
	return name, ""
}

func isResource(block *hclsyntax.Block) bool {
	return (block.Type == "resource" || block.Type == "data") && len(block.Labels) == 2
}

// providerByType returns the only provider that has a type, or nil.
func providerByType(name string) *mapping.Provider {
	switch {
	case strings.HasPrefix(name, "proxmox_virtual_environment_"):
		return mapping.BPG
	case name != "proxmox_pool" && mapping.Telmate.Find(name, false) != nil:
		return mapping.Telmate
	}
	return nil
}

// classify finds the resources of the old providers, and gives them their new names.
func (m *module) classify() error {
	if err := m.readRequirements(); err != nil {
		return err
	}
	for f, block := range m.blocks {
		if !isResource(block) {
			continue
		}
		res := &resource{module: m, file: f, block: block, data: block.Type == "data", name: block.Labels[1]}
		m.taken[res.address()] = true
		res.localName, res.alias = providerOf(f, block)
		old := m.providers.old[res.localName]
		switch {
		case old != nil:
			res.provider, res.settled = old.provider, m.providers.hasOurs
		case res.localName == ourName:
			res.provider = providerByType(block.Labels[0])
		}
		if res.provider != nil {
			res.leader, res.typ = res, res.provider.Find(block.Labels[0], res.data)
			if res.isPoolStorage() {
				res.typ = &mapping.PoolStorage
			}
			m.resources, m.byAddress[res.address()] = append(m.resources, res), res
		}
	}
	for _, res := range m.resources {
		switch {
		case res.typ == nil:
			res.stays = "the converter does not know this type"
		case !hclsyntax.ValidIdentifier(res.name):
			res.stays = "its name is invalid"
		case res.typ.Stays != "":
			res.stays = res.typ.Stays
		case res.lacksNetwork():
			res.stays = "a container is recognized by a MAC address until it has its marker, and this one has no network interface. " +
				"To switch it, add one with the old provider before you convert"
		case res.role() == mapping.Guest && res.isTemplate():
			res.stays = res.asTemplate()
		case res.typ.From == mapping.MappingLists["pci"].From:
			res.stays = res.asMappingList()
		case res.typ.To == "proxmox_guests":
			res.stays = res.checkGuestFilters()
		}
	}
	m.joinRepositories()
	return nil
}

// rename gives a resource its name under the new type. A moved block needs two different addresses.
func (r *resource) rename() {
	switch sameType := r.block.Labels[0] == r.typ.To; {
	case sameType && (r.typ.SameState || r.data):
	case sameType:
		r.name = r.module.freeName(r.typ.To, r.name+"_pve")
	default:
		r.name = r.module.freeName(r.prefix()+r.typ.To, r.name)
	}
}

// lacksNetwork reports whether the state has a container without a network interface. A clone's state omits
// the interfaces that it inherits.
func (r *resource) lacksNetwork() bool {
	return !r.data && r.typ.To == "proxmox_container" && slices.ContainsFunc(r.stored(), func(stored stateObject) bool {
		isClone := stored.get("clone") != "" || len(stored.blocks("clone")) > 0
		return !isClone && (string(stored["network_interface"]) == "[]" || (r.typ.From == "lxc" && string(stored["network"]) == "[]"))
	})
}

// isTemplate reports whether the configuration or the state shows a guest to be a template.
func (r *resource) isTemplate() bool {
	if attribute := r.block.Body.Attributes["template"]; attribute != nil && len(r.module.instancesOf(r.address())) == 0 {
		return r.module.facts(r.block.Body).Chance(attribute.Expr, cty.True) == expr.Seen
	}
	return slices.ContainsFunc(r.module.instancesOf(r.address()), isTemplate)
}

func isTemplate(i instance) bool { return i.Attributes.get("template") == expr.True }

// asTemplate prepares a template's conversion, or returns why it stays.
func (r *resource) asTemplate() string {
	var ids vmids
	ids.add(r)
	switch isVM := r.typ.To == "proxmox_vm"; {
	case constantText(r.block.Body, "template") != "true":
		return "it may be a template or a guest, which are different resources here"
	case len(ids.guests) == 0 && r.module.state == nil:
		return "the template's VMID, which template_range must contain, is not known without -state"
	case isVM && r.block.Labels[0] != mapping.Template.From:
		return "write a proxmox_template and a moved block"
	case isVM:
		r.typ = &mapping.Template
	}
	r.template = true
	return ""
}

// visitAttributes calls visit for all attributes of a body, with the name of the block around each.
func visitAttributes(body *hclsyntax.Body, name string, visit func(block string, attribute *hclsyntax.Attribute)) {
	for _, attribute := range attributesOf(body) {
		visit(name, attribute)
	}
	for _, block := range body.Blocks {
		switch {
		case block.Type == "dynamic" && len(block.Labels) == 1:
			visitAttributes(block.Body, block.Labels[0], visit)
		case block.Type == "content":
			visitAttributes(block.Body, name, visit)
		default:
			visitAttributes(block.Body, block.Type, visit)
		}
	}
}

// resourceOf returns the old resource that a reference starts with, or nil.
func (m *module) resourceOf(reference hcl.Traversal) *resource {
	switch steps := stepsOf(reference[1:]); {
	case len(steps) > 1 && reference.RootName() == "data":
		return m.byAddress["data."+steps[0].name+"."+steps[1].name]
	case len(steps) > 1 && reference.RootName() == "resource":
		return m.byAddress[steps[0].name+"."+steps[1].name]
	case len(steps) > 0:
		return m.byAddress[reference.RootName()+"."+steps[0].name]
	}
	return nil
}
