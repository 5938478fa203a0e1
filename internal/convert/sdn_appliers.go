package convert

import (
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"terraform-provider-proxmox/internal/convert/expr"
)

// bpg's applier runs when it is created or replaced, and proxmox_sdn_apply when the resources in its triggers change.

func (r *resource) appliesSDN() bool { return r.converts() && r.typ.To == "proxmox_sdn_apply" }

func (r *resource) isSDNObject() bool {
	return r.converts() && !r.data && strings.HasPrefix(r.typ.To, "proxmox_sdn_") && !r.appliesSDN()
}

// sdnTrail collects the SDN resources of a module that a block depends on, directly or through locals and each other.
type sdnTrail struct {
	module *module
	// seen has the addresses that were followed.
	seen             map[string]bool
	objects, modules []expr.Expr
	// reachesApplier is set if one of those resources is destroyed before another applier.
	reachesApplier bool
}

func (t *sdnTrail) followBlock(block *hclsyntax.Block) {
	visitAttributes(block.Body, "", func(_ string, attribute *hclsyntax.Attribute) { t.follow(attribute.Expr) })
}

func (t *sdnTrail) follow(node hclsyntax.Expression) {
	referencesIn(node, func(_ hcl.Range, root string, steps []step) {
		if len(steps) == 0 || t.seen[root+"."+steps[0].name] {
			return
		}
		address := root + "." + steps[0].name
		t.seen[address] = true
		local, isLocal := t.module.locals[steps[0].name]
		switch res := t.module.byAddress[address]; {
		case root == "local" && isLocal:
			t.follow(local.node)
		case root == "module":
			t.modules = append(t.modules, expr.Expr(address))
		case res == nil:
		case res.appliesSDN():
			t.reachesApplier = true
		case res.isSDNObject():
			t.objects = append(t.objects, expr.Expr(res.newAddress()))
			t.followBlock(res.block)
		}
	})
}

// addSDNTriggers gives an applier the SDN resources that it depends on as its triggers.
func (s scope) addSDNTriggers(res *resource, tree *node) {
	trail, at := &sdnTrail{module: s.module, seen: map[string]bool{}}, res.block.DefRange()
	trail.followBlock(res.block)
	if slices.Sort(trail.modules); len(trail.modules) > 0 {
		s.report.note(at, "if "+string(expr.Join(trail.modules, ", "))+" has SDN resources, output them and add them to triggers, or their edits stay pending until a second apply")
	}
	if len(trail.objects) == 0 {
		return
	}
	slices.Sort(trail.objects)
	tree.at(0, "triggers").set("["+expr.Join(trail.objects, ", ")+"]", false)
	if !trail.reachesApplier {
		s.report.note(at, "the SDN's deletions stay pending after a destroy: to apply them, add an empty proxmox_sdn_apply, and list it in the depends_on of the zones")
	}
}
