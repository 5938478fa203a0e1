package convert

import (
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
}

// writeRange sets vmid_range, from the first guest's VMID to the end of the last one's hundred, and
// template_range, from the first template to the last. Where they overlap, free VMIDs are for guests.
func (r *run) writeRange(tree *node, p *report, at hcl.Range) {
	const room = 20
	ids, first, end := r.vmids(), 0, 0
	switch {
	case ids.incomplete && (r.state == nil || len(ids.guests) == 0):
		p.manual(at, "set the provider's vmid_range to the VMIDs that the provider may manage, with the templates among them in except; -state finds them", "")
	case len(ids.guests) > 0:
		first, end = slices.Min(ids.guests), (slices.Max(ids.guests)+room)/100*100+99
		tree.at(last, "vmid_range").set(vmidRange(first, end, ids.guests, slices.Concat(ids.others, ids.templates)), false)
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

// maxExcept limits the VMIDs that are listed to keep the two ranges apart. Beyond it the plan
// reports that they overlap.
const maxExcept = 1000

// vmidRange returns a range without the excluded VMIDs, unless they are members.
func vmidRange(first, end int, members, excluded []int) expr.Expr {
	slices.Sort(members)
	slices.Sort(excluded)
	var except []string
	for _, vmid := range slices.Compact(excluded) {
		if _, member := slices.BinarySearch(members, vmid); vmid > first && vmid <= end && !member {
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
			if res.typ != nil && res.role() == mapping.Guest {
				ids.add(res)
			}
		}
		for _, each := range m.handedOver() {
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
