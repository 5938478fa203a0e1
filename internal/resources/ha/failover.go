package ha

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/failover"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase/handover"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// maxNamed is how many guests a warning describes.
const maxNamed = 10

// unlessDeliberate ends the warnings about a failover.
const unlessDeliberate = " If that is deliberate, set the guests' ha.check_failover = false."

// warnOfFailover warns if the changed or deleted rule or group leaves its guests, or its former ones, without a
// node on which they can start.
func (c *cluster) warnOfFailover(ctx context.Context, diags *diag.Diagnostics) {
	rule := c.after[0]
	checker, err := failover.ForPlan(ctx, c.client)
	if err != nil || slices.ContainsFunc(c.before, func(old proxmox.HARule) bool { return isSame(old, rule) }) {
		return
	}
	c.warnOfNoFreeNode(diags, checker, 0)
	_, groups := c.services()
	var vmids []int
	before := slices.Clone(c.before)
	if handover.IsRepeated(ctx) { // A guest that leaves the rule may be one that this apply replaces and then destroys.
		before = nil
	}
	for _, each := range append(before, rule) {
		if each.Name == rule.Name && each.Priorities != nil {
			vmids = slices.Concat(vmids, each.Guests, groups[rule.Name])
		}
	}
	slices.Sort(vmids)
	var affected []failover.Guest
	for _, vmid := range slices.DeleteFunc(slices.Compact(vmids), func(vmid int) bool { return !c.isChecked(vmid) }) {
		if guest, isKnown := c.guestAfterRun(ctx, vmid); isKnown {
			if slices.Contains(groups[rule.Name], vmid) {
				guest.Group = rule.Name
			}
			affected = append(affected, guest)
		}
	}
	c.warnOfRisks(ctx, diags, checker, affected)
}

// noOtherNode is the summary for a rule or group that prevents every failover.
const noOtherNode = "HA has no other node to recover guests on"

// warnOfNewGuests is [cluster.warnOfFailover] for a rule that lacks its new guests, because their VMIDs may be unknown.
func (c *cluster) warnOfNewGuests(ctx context.Context, diags *diag.Diagnostics, count int) {
	checker, err := failover.ForPlan(ctx, c.client)
	if rule := c.after[0]; err == nil && !rule.Disabled {
		c.warnOfNoFreeNode(diags, checker, count)
		if permitted := checker.Permitted(failover.Guest{}, rule); len(permitted) == 1 && rule.Strict && c.checksNewGuests() {
			warnOfSingleNode(diags, rule, permitted[0], unlessDeliberate)
		}
	}
}

// warnOfNoFreeNode warns if a negative rule keeps a guest on every node. unlisted is how many new guests the rule lacks.
func (c *cluster) warnOfNoFreeNode(diags *diag.Diagnostics, checker *failover.Cluster, unlisted int) {
	rule := c.after[0]
	if rule.Affinity != proxmox.HANegative || rule.Disabled {
		return
	}
	services, _ := c.services()
	running := slices.DeleteFunc(slices.Clone(rule.Guests), func(vmid int) bool {
		return services[vmid].sid == "" && !run.Of(c.client.Facts).Guest(vmid).IsNew
	})
	count, nodes := len(running)+unlisted, checker.Permitted(failover.Guest{}, proxmox.HARule{})
	if count < len(nodes) {
		return
	}
	if slices.ContainsFunc(running, c.isChecked) || (unlisted > 0 && c.checksNewGuests()) {
		diags.AddWarning(noOtherNode, fmt.Sprintf("%q keeps %d guests apart on %d nodes, so the guest of a failed node stays down until that is back. "+
			"To let it fail over, add a node, or take a guest out of the rule.%s", rule.Name, count, len(nodes), unlessDeliberate))
	}
}

func warnOfSingleNode(diags *diag.Diagnostics, rule proxmox.HARule, node, advice string) {
	diags.AddWarning(noOtherNode, fmt.Sprintf("%q permits only %s, so its guests stay down while that node is. "+
		"To let them fail over, permit a second node.%s", rule.Name, node, advice))
}

// checksNewGuests reports whether all new HA guests want the warnings about a failover. Nothing tells which of them a rule has.
func (c *cluster) checksNewGuests() bool {
	return run.Of(c.client.Facts).Guest(0).Failover != nil && !runfacts.UncheckedGuests.Has(c.client.Facts, "0")
}

// isSame reports whether a change leaves a rule's effect as it is.
func isSame(a, b proxmox.HARule) bool {
	a.Guests, b.Guests = slices.Sorted(slices.Values(a.Guests)), slices.Sorted(slices.Values(b.Guests))
	return reflect.DeepEqual(a, b)
}

// warnOfRisks warns of guests that HA may move to a node on which they cannot start, or to none. A guest
// that can start on no other node has the warning of its own plan.
func (c *cluster) warnOfRisks(ctx context.Context, diags *diag.Diagnostics, checker *failover.Cluster, guests []failover.Guest) {
	var lines []string
	advice := unlessDeliberate
	for _, g := range guests {
		var former []string
		if g.Group == c.after[0].Name { // The CLI plans a group before its guests, so their check_failover is unknown.
			advice, former = "", checker.Permitted(failover.Guest{}, proxmox.HARules(c.before).NodeRuleOf(g.VMID, g.Group))
		}
		rule := proxmox.HARules(c.after).InEffect().NodeRuleOf(g.VMID, g.Group)
		switch risk, permitted := checker.Judge(ctx, g), checker.Permitted(failover.Guest{}, rule); {
		case len(risk.Fit) == 0 && risk.IsFinal, len(permitted) == 1 && slices.Equal(permitted, former):
		case risk.NeedsRule:
			usable := append([]string{g.Node}, without(checker.Online(risk.Fit), c.status.InMaintenance)...)
			lines = append(lines, fmt.Sprintf("Guest %d can start only on %s. %s", g.VMID, strings.Join(usable, ", "), strings.Join(risk.Problems, " ")))
		case len(permitted) == 1 && rule.Strict && !runfacts.ConfinedByGuest.Has(c.client.Facts, strconv.Itoa(g.VMID)):
			runfacts.ConfinedByRule.Add(c.client.Facts, strconv.Itoa(g.VMID))
			warnOfSingleNode(diags, rule, permitted[0], advice)
		}
	}
	if len(lines) > maxNamed {
		lines = append(lines[:maxNamed], fmt.Sprintf("The data source proxmox_failover lists the other %d.", len(lines)-maxNamed))
	}
	if len(lines) > 0 {
		diags.AddWarning("HA may move guests to nodes where they cannot start",
			fmt.Sprintf("After this apply, %q does not keep these guests on the nodes that have what they need. Provide that on the other nodes, "+
				"or keep the guests in a rule that selects only those nodes and has strict = true "+
				"(for a group, restricted = true).%s\n\n%s", c.after[0].Name, advice, strings.Join(lines, "\n\n")))
	}
}

// isChecked reports whether HA would recover a guest, and its configuration wants the warnings about that.
func (c *cluster) isChecked(vmid int) bool {
	isPlanned := run.Of(c.client.Facts).Guest(vmid).Failover != nil
	isLeftAlone := slices.Contains([]string{proxmox.HAIgnored, proxmox.HADisabled}, c.status.Service(vmid).Requested)
	if isPlanned {
		return true
	}
	return !isLeftAlone && !runfacts.UncheckedGuests.Has(c.client.Facts, strconv.Itoa(vmid))
}

// guestAfterRun returns a guest as the run has planned it, or else as it is.
func (c *cluster) guestAfterRun(ctx context.Context, vmid int) (_ failover.Guest, isKnown bool) {
	if planned := run.Of(c.client.Facts).Guest(vmid).Failover; planned != nil {
		return *planned, true
	}
	if !slices.Contains(c.online, c.listed[vmid].Node) {
		return failover.Guest{}, false
	}
	guest, err := failover.ReadGuest(ctx, c.client, c.listed[vmid])
	return guest, err == nil
}
