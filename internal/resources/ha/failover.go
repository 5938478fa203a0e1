package ha

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/failover"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/runfacts"
)

// maxNamed is how many guests a warning describes.
const maxNamed = 10

// warnOfFailover warns if the changed node rule or group permits nodes on which its guests cannot start. A
// guest that can start on no other node has the warning of its own plan.
func (c *cluster) warnOfFailover(ctx context.Context, diags *diag.Diagnostics) {
	rule := c.after[0]
	runfacts.Of[failover.Run](c.client.Facts).PlanRule(rule)
	checker, err := failover.ForPlan(ctx, c.client)
	if err != nil || rule.Priorities == nil {
		return
	}
	_, groups := c.services()
	var lines []string
	for _, vmid := range slices.Sorted(slices.Values(slices.Concat(rule.Guests, groups[rule.Name]))) {
		guest, isKnown := c.guestAfterRun(ctx, vmid)
		if !isKnown {
			continue
		}
		binding := proxmox.HARules(c.after).InEffect().NodeRuleOf(vmid, rule.Name)
		fit := checker.Check(ctx, guest, checker.Permitted(guest, proxmox.HARule{})).Nodes
		if problems := checker.Check(ctx, guest, checker.Permitted(guest, binding)).Problems; len(problems) > 0 && len(fit) > 0 {
			lines = append(lines, fmt.Sprintf("Guest %d can start on %s and %s. %s", vmid, guest.Node, strings.Join(fit, ", "), strings.Join(problems, " ")))
		}
	}
	if len(lines) > maxNamed {
		lines = append(lines[:maxNamed], fmt.Sprintf("The data source proxmox_failover lists the other %d.", len(lines)-maxNamed))
	}
	if len(lines) > 0 {
		diags.AddWarning("HA may move guests to nodes where they cannot start",
			fmt.Sprintf("%q does not keep these guests on the nodes that have what they need. Select only those nodes, and set strict = true "+
				"(for a group, restricted = true).\n\n%s", rule.Name, strings.Join(lines, "\n\n")))
	}
}

// guestAfterRun returns a guest as the run has planned it, or else as it is.
func (c *cluster) guestAfterRun(ctx context.Context, vmid int) (_ failover.Guest, isKnown bool) {
	guest, isPlanned := failover.PlannedGuests.Get(c.client.Facts, vmid)
	if isPlanned || !slices.Contains(c.online, c.listed[vmid].Node) {
		return guest, isPlanned
	}
	guest, err := failover.ReadGuest(ctx, c.client, c.listed[vmid])
	return guest, err == nil
}
