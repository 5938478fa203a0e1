package ha

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/failover"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/runfacts"
)

// maxNamed is how many guests a warning describes.
const maxNamed = 10

// warnOfFailover warns if the changed or deleted node rule or group lets its guests, or its former ones, go to
// nodes on which they cannot start.
func (c *cluster) warnOfFailover(ctx context.Context, diags *diag.Diagnostics) {
	rule := c.after[0]
	runfacts.Of[failover.Run](c.client.Facts).PlanRule(rule)
	checker, err := failover.ForPlan(ctx, c.client)
	if err != nil {
		return
	}
	_, groups := c.services()
	var vmids []int
	for _, each := range append(slices.Clone(c.before), rule) {
		if each.Name == rule.Name && each.Priorities != nil {
			vmids = slices.Concat(vmids, each.Guests, groups[rule.Name])
		}
	}
	slices.Sort(vmids)
	var affected []boundGuest
	for _, vmid := range slices.Compact(vmids) {
		guest, isKnown := c.guestAfterRun(ctx, vmid)
		binding := proxmox.HARules(c.after).InEffect().NodeRuleOf(vmid, "")
		if slices.Contains(groups[rule.Name], vmid) {
			binding = rule
		}
		// Another rule of the configuration may take over a guest that this one releases.
		if isKnown && (binding.Name != "" || len(checker.CheckPlanned(ctx, guest, c.listed[vmid].Name).Problems) > 0) {
			affected = append(affected, boundGuest{guest, fmt.Sprint("Guest ", vmid), binding})
		}
	}
	c.warnOfRisks(ctx, diags, checker, affected)
}

// warnOfUnknownGuests is [cluster.warnOfFailover] for a rule of which only the guests are unknown. It checks those
// whose plans have counted on the rule.
func warnOfUnknownGuests(ctx context.Context, change *objects.Change, rows []settings.Setting) {
	params, known := plannedParams(slices.DeleteFunc(slices.Clone(rows), func(row settings.Setting) bool { return row.Name == "guests" }), change.Plan)
	if !known || !params.Has("nodes") {
		return
	}
	c, clusterErr := readCluster(ctx, change.Client, change.Plan.Text("name"), params)
	checker, err := failover.ForPlan(ctx, change.Client)
	if clusterErr != nil || err != nil {
		return // The apply checks again.
	}
	rule := c.after[0]
	rule.Strict = rule.Strict && !rule.Disabled
	guests := runfacts.Of[failover.Run](c.client.Facts).RelyingOn(rule.Name)
	var affected []boundGuest
	for _, name := range slices.Sorted(maps.Keys(guests)) {
		affected = append(affected, boundGuest{guests[name], fmt.Sprintf("The guest %q", name), rule})
	}
	c.warnOfRisks(ctx, change.Diags, checker, affected)
}

// boundGuest is a guest with its name in messages, and its node rule after the change.
type boundGuest struct {
	failover.Guest
	title string
	rule  proxmox.HARule
}

// warnOfRisks warns of guests whose rule permits a node on which they cannot start, or only one node. A guest
// that can start on no other node has the warning of its own plan.
func (c *cluster) warnOfRisks(ctx context.Context, diags *diag.Diagnostics, checker *failover.Cluster, guests []boundGuest) {
	var lines []string
	for _, g := range guests {
		fit := checker.Check(ctx, g.Guest, checker.Permitted(g.Guest, proxmox.HARule{})).Nodes
		problems := checker.Check(ctx, g.Guest, checker.Permitted(g.Guest, g.rule)).Problems
		switch permitted := checker.Permitted(failover.Guest{}, g.rule); {
		case len(fit) == 0:
		case len(problems) > 0:
			usable := append([]string{g.Node}, without(checker.Online(fit), c.status.InMaintenance)...)
			lines = append(lines, fmt.Sprintf("%s can start only on %s. %s", g.title, strings.Join(usable, ", "), strings.Join(problems, " ")))
		case len(permitted) == 1 && !c.ignores(g.VMID):
			diags.AddWarning("HA has no other node to recover guests on",
				fmt.Sprintf("%q permits only %s, so its guests stay down while that node is. To let them fail over, permit a second node.", g.rule.Name, permitted[0]))
		}
	}
	if len(lines) > maxNamed {
		lines = append(lines[:maxNamed], fmt.Sprintf("The data source proxmox_failover lists the other %d.", len(lines)-maxNamed))
	}
	if len(lines) > 0 {
		diags.AddWarning("HA may move guests to nodes where they cannot start",
			fmt.Sprintf("After this apply, %q does not keep these guests on the nodes that have what they need. Provide that on the other nodes, "+
				"or keep the guests in a rule that selects only those nodes and has strict = true "+
				"(for a group, restricted = true).\n\n%s", c.after[0].Name, strings.Join(lines, "\n\n")))
	}
}

// ignores reports whether HA leaves a guest alone, whatever its rule.
func (c *cluster) ignores(vmid int) bool {
	return c.status.Services[proxmox.HASID(guestconfig.Kind(c.listed[vmid].Type), vmid)].Requested == proxmox.HAIgnored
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
