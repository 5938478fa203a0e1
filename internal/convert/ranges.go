package convert

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"terraform-provider-proxmox/internal/convert/expr"
	"terraform-provider-proxmox/internal/convert/mapping"
)

// vmids are those that vmid_range must contain, those for template_range, and those for neither.
type vmids struct {
	guests, templates, others []int
	// incomplete is set if a guest's VMID is not known.
	incomplete bool
	// clonesByName is set if the VMID of a template is not known.
	clonesByName bool
}

// writeRange sets vmid_range, for the guests, and
// template_range, from the first template to the last. Where they overlap, free VMIDs are for guests.
func (r *run) writeRange(tree *node, p *report, at hcl.Range) {
	ids, first, end := r.vmids(), 0, 0
	switch {
	case ids.incomplete && (r.state == nil || len(ids.guests) == 0):
		p.manual(at, "set the provider's vmid_range to the VMIDs that the provider may manage, with the templates among them in except; -state finds them", "")
	case len(ids.guests) > 0:
		first, end = ids.span(r.randomVMIDs())
		tree.at(last, "vmid_range").set(vmidRange(first, end, ids.guests, slices.Concat(ids.others, ids.templates)), false)
		p.add(at, Differs, fmt.Sprintf("a new guest's VMID must now be inside vmid_range, which is %d to %d: widen the range for any other", first, end))
		p.note(at, "check vmid_range: add other templates and other people's guests within it to except")
	}
	if len(ids.templates) == 0 {
		return
	}
	lowest, highest := slices.Min(ids.templates), slices.Max(ids.templates)
	for vmid := max(first, lowest); vmid <= min(end, highest) && len(ids.others) < maxExcept; vmid++ {
		ids.others = append(ids.others, vmid)
	}
	tree.at(last, "template_range").set(vmidRange(lowest, highest, ids.templates, ids.others), false)
}

// span returns the ends of vmid_range. These are the stated ones as far as they include the guests.
// Otherwise the range has whole hundreds, but it does not grow downwards over a template.
func (ids *vmids) span(statedFirst, statedEnd int) (first, end int) {
	const room = 20
	lowest, highest := slices.Min(ids.guests), slices.Max(ids.guests)
	switch first = lowest / 100 * 100; {
	case statedFirst >= firstVMID && statedFirst <= lowest:
		first = statedFirst
	case ids.clonesByName:
		first = lowest
	default:
		for _, vmid := range slices.Concat(ids.others, ids.templates) {
			if vmid < lowest {
				first = max(first, vmid+1)
			}
		}
	}
	if statedEnd >= highest {
		return first, statedEnd
	}
	return first, (highest+room)/100*100 + 99
}

// randomVMIDs returns the range that bpg's provider blocks state for random VMIDs. An end that is not known is 0.
func (r *run) randomVMIDs() (first, end int) {
	for _, m := range r.modules {
		for _, block := range m.blocks {
			if m.providers.converts(block) {
				first, end = cmp.Or(first, m.numberIn(block, "random_vm_id_start")), max(end, m.numberIn(block, "random_vm_id_end"))
			}
		}
	}
	return first, end
}

// numberIn returns the value that the files show for an argument, or 0. A .tfvars file overrides a default.
func (m *module) numberIn(block *hclsyntax.Block, name string) int {
	number := 0
	if argument := block.Body.Attributes[name]; argument != nil {
		for _, origin := range m.facts(nil).Of(argument.Expr) {
			if origin.Value.IsWhollyKnown() {
				text, _ := expr.TextOf(origin.Value)
				number, _ = strconv.Atoi(text)
			}
		}
	}
	return number
}

// maxExcept limits the VMIDs that are listed to keep the two ranges apart. Beyond it the plan
// reports that they overlap.
const maxExcept = 1000

// vmidRange returns a range without the excluded VMIDs, unless they are members.
func vmidRange(first, end int, members, excluded []int) expr.Expr {
	slices.Sort(members)
	slices.Sort(excluded)
	var except []string
	for _, vmid := range slices.Compact(excluded) {
		if _, member := slices.BinarySearch(members, vmid); vmid >= first && vmid <= end && !member {
			except = append(except, strconv.Itoa(vmid))
		}
	}
	value := fmt.Sprintf("first = %d, last = %d", first, end)
	if len(except) > 0 {
		value += ", except = [" + strings.Join(except, ", ") + "]"
	}
	return expr.Expr("{ " + value + " }")
}

func (r *run) vmids() vmids {
	var ids vmids
	for _, m := range r.modules {
		for _, res := range m.resources {
			if res.typ != nil && (res.role() == mapping.Guest || res.held != nil) {
				ids.add(res)
			}
		}
		for _, each := range m.handedOver() {
			ids.clonesByName = ids.clonesByName || slices.ContainsFunc(each.instances, func(i instance) bool { return i.Attributes.get("clone") != "" })
			switch {
			case each.typ.Role != mapping.Guest:
			case slices.ContainsFunc(each.instances, isTemplate):
				ids.addInstances(each.instances, &ids.templates)
			default:
				ids.addInstances(each.instances, &ids.guests)
			}
		}
		// Without a state, the guests of a module that was converted for another root are not known.
		ids.incomplete = ids.incomplete || r.state == nil && m.providers.hasOurs && len(m.handoverBlocks()) > 0
	}
	return ids
}

func (ids *vmids) add(res *resource) {
	into := &ids.guests
	if !res.converts() {
		into = &ids.others
	} else if res.template {
		into = &ids.templates
	}
	ids.addInstances(res.module.instancesOf(res.address()), into)
	ids.clonesByName = ids.clonesByName || res.block.Body.Attributes["clone"] != nil && res.provider == mapping.Telmate
	known := false
	visitAttributes(res.block.Body, "", func(block string, attribute *hclsyntax.Attribute) {
		own := block == "" && slices.Contains([]string{"vm_id", "vmid", "guest_id", "id"}, attribute.Name)
		if !own && attribute.Name != "clone_id" && (block != "clone" || attribute.Name != "vm_id") {
			return
		}
		values, _ := res.module.valuesOf(attribute.Expr, res.block.Body)
		for _, value := range values {
			text, _ := expr.TextOf(value)
			switch vmid, _ := strconv.Atoi(text); {
			case vmid < firstVMID:
			case own:
				*into, known = append(*into, vmid), true
			default:
				ids.others = append(ids.others, vmid)
			}
		}
	})
	ids.incomplete = ids.incomplete || !known && res.converts() && !res.template
}

// firstVMID is the lowest VMID that Proxmox VE accepts.
const firstVMID = 100

func (ids *vmids) addInstances(instances []instance, into *[]int) {
	for _, each := range instances {
		if vmid := each.Attributes.number("id"); vmid >= firstVMID {
			*into = append(*into, vmid)
		}
		ids.others = append(ids.others, each.Attributes.number("clone_id"), each.Attributes.number("linked_vmid"))
		for _, clone := range each.Attributes.blocks("clone") {
			ids.others = append(ids.others, clone.number("vm_id"), clone.number("source_vm_id"), clone.number("id"))
		}
	}
}
