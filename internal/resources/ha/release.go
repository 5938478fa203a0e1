package ha

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// rejectLateRelease fails the change of a positive rule that unties two guests, if the run also separates them. A rule
// is saved after the guests that it refers to, so HA would first take the one along with the other.
func (c *cluster) rejectLateRelease(diags *diag.Diagnostics) {
	after := c.after[0]
	before, _ := proxmox.HARules(c.before).Named(after.Name)
	ties := func(rule proxmox.HARule, vmid int) bool {
		return rule.Affinity == proxmox.HAPositive && !rule.Disabled && slices.Contains(rule.Guests, vmid)
	}
	first := slices.IndexFunc(before.Guests, func(vmid int) bool { return c.plannedNode(vmid) != c.listed[vmid].Node })
	if first < 0 || before.Conflicts {
		return
	}
	mover := before.Guests[first]
	for _, other := range before.Guests {
		staysTied := ties(after, mover) && ties(after, other)
		if staysTied || !ties(before, other) || c.plannedNode(other) == c.plannedNode(mover) {
			continue
		}
		diags.AddError(fmt.Sprintf("The HA rule %q still keeps its guests together while one of them migrates", after.Name),
			fmt.Sprintf("The apply migrates %s before it saves the rule, so HA would take %s along. "+
				"First apply only enabled = false for the rule as it is, and then this configuration.", c.listed[mover].Describe(), c.listed[other].Describe()))
		return
	}
}

// plannedNode returns the node that a guest is on after its own update.
func (c *cluster) plannedNode(vmid int) string {
	if update := run.Of(c.client.Facts).Guest(vmid).Update; update != nil {
		return cmp.Or(update.Node, c.listed[vmid].Node)
	}
	return c.listed[vmid].Node
}
