package convert

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"terraform-provider-proxmox/internal/convert/expr"
	"terraform-provider-proxmox/internal/convert/mapping"
)

// has returns the condition under which the block has an argument or block of one of the names.
func (t translation) has(names ...string) expr.Expr {
	present := expr.False
	for _, each := range t.body.items {
		condition := expr.True
		switch {
		case !slices.Contains(names, each.name):
			continue
		case each.over != nil:
			if condition, _ = t.zeroOrOne(each.over); condition == "" {
				condition = expr.Call("length", t.rewrite(each.over, true)) + " > 0"
			}
		case each.value != nil && t.facts().Chance(each.value, cty.NullVal(cty.String)) == expr.Seen:
			condition = t.Fill(`$1 != null`, t.text(each.value))
		}
		present = expr.Or(present, condition)
	}
	return present
}

// finishGuest adds what follows from several arguments, or from the rest of the module.
func (t translation) finishGuest(res *resource, tree *node) {
	if res.addressesRead && tree.find("wait_for") == nil {
		wait := expr.Expr(`"addresses"`)
		switch enabled := tree.find("agent", "enabled"); {
		case res.typ.To == "proxmox_container":
		case enabled != nil:
			wait = t.Fill(`$1 == true ? "addresses" : null`, enabled.value)
		case tree.find("agent") != nil:
			wait = t.Fill(`$1 == true ? "addresses" : null`, tree.find("agent").render().Attribute("enabled"))
		case res.inheritsAgent():
		default:
			wait = expr.Null
			if t.cloned != expr.False {
				t.report.add(t.at, Differs, `an apply no longer waits for the addresses of a new clone: if its template enables the guest agent, set wait_for = "addresses"`)
			}
		}
		if !wait.IsNull() {
			tree.at(last, "wait_for").set(wait, false)
		}
	}
	if t.cloned != expr.True && res.block.Labels[0] == "proxmox_virtual_environment_vm" && tree.find("boot_order") == nil {
		t.writeBootOrder(tree)
	}
	if res.provider == mapping.Telmate && tree.find("cloud_init") != nil && len(tree.find("cloud_init").keys) > 0 && tree.find("cloud_init", "drive_storage") == nil {
		t.report.add(t.at, Differs, "cloud_init adds a cloud-init drive to a VM that has none")
	}
	if t.cloned != expr.True && res.typ.To != "proxmox_container" {
		t.compareNewVM(res, tree)
	}
	if t.cloned != expr.False {
		t.dropInherited(res, tree)
		t.inherit(res, tree)
		t.reportInherited(res, tree)
	}
	if res.provider == mapping.BPG {
		t.compareBPGReleases(tree)
	}
	t.addTrigger()
	t.reportEdits()
	t.reportRefusedEdits(tree)
	t.reportPendingCloudInit(tree)
	if res.template {
		tree.remove("on_boot")
		tree.remove("power")
	}
}

// inheritsAgent reports whether the state shows that all of bpg's VMs have their template's guest agent.
// Without an agent, bpg records no addresses.
func (r *resource) inheritsAgent() bool {
	stored := r.stored()
	for _, each := range stored {
		var addresses [][]string
		if len(each.blocks("agent")) > 0 || json.Unmarshal(each["ipv4_addresses"], &addresses) != nil || len(addresses) == 0 {
			return false
		}
	}
	return len(stored) > 0
}

// inherit makes a clone's attributes null where the old provider left it those of its template.
func (t translation) inherit(res *resource, tree *node) {
	for name, unset := range res.typ.Inherits {
		attribute := tree.find(name)
		if attribute == nil || attribute.fallback || hasElements(attribute.value.Parse()) {
			continue
		}
		form := expr.Form("$1 == " + unset + " ? null : $1")
		if unset == "[]" {
			form = `try(length($1), 0) == 0 ? null : $1`
		}
		ofClone, ofOthers := attribute.value, attribute.value
		if condition, then, otherwise, _ := attribute.value.Branches(); condition == t.cloned {
			ofClone, ofOthers = then, otherwise
		} else if condition == expr.Not(t.cloned) {
			ofClone, ofOthers = otherwise, then
		}
		inheriting := t.Fill(form, ofClone)
		if inheriting == ofClone {
			continue
		}
		attribute.value = expr.If(t.cloned, inheriting, ofOthers)
		if inheriting == expr.Null {
			attribute.comments = append(attribute.comments, "# With "+string(unset)+", "+res.provider.Name+" left a clone the value of its template.")
		} else if !t.ignored.covers(name) {
			t.report.add(t.at, Differs, name+": a later change to "+string(unset)+" now gives a clone its template's value, as a new clone always got: "+
				"to set "+string(unset)+" itself, remove the expression that turns it into null")
		}
		if !slices.Contains(res.inherited, name) {
			res.inherited, t.run.again = append(res.inherited, name), true
		}
	}
}

// hasElements reports whether a list is written so that it cannot be empty.
func hasElements(list hclsyntax.Expression) bool {
	switch n := list.(type) {
	case *hclsyntax.TupleConsExpr:
		return len(n.Exprs) > 0
	case *hclsyntax.FunctionCallExpr:
		return !n.ExpandFinal && slices.Contains([]string{"concat", "distinct", "setunion", "sort", "tolist", "toset"}, n.Name) && slices.ContainsFunc(n.Args, hasElements)
	}
	return false
}

// writeBootOrder writes out bpg's default: the CD-ROM, the first disk of each bus, and net0.
func (t translation) writeBootOrder(tree *node) {
	var order []string
	for _, candidates := range [][]string{{"cdrom"}, {"disks", "ide0", "sata0", "scsi0", "virtio0"}, {"network", "net0"}} {
		devices := tree.find(candidates[0])
		switch {
		case devices == nil:
		case !devices.isLiteral() || slices.ContainsFunc(devices.keys, isComputedKey):
			t.report.add(t.at, Differs, "boot_order: bpg's default is not written out, because the devices are computed: a new VM gets the default of Proxmox VE")
			return
		case len(candidates) == 1:
			order = append(order, devices.keys...)
		default:
			order = append(order, slices.DeleteFunc(candidates[1:], func(slot string) bool { return devices.find(slot) == nil })...)
		}
	}
	for _, stored := range t.stored {
		var actual []string
		if json.Unmarshal(stored["boot_order"], &actual) == nil && len(actual) > 0 && !slices.Equal(actual, order) {
			t.report.note(t.at, "boot_order: the old default is not written out, because the state has another value")
			return
		}
	}
	if len(order) > 0 {
		tree.at(last, "boot_order").set(expr.If(t.cloned, expr.Null, expr.Expr(`["`+strings.Join(order, `", "`)+`"]`)), true)
	}
}
