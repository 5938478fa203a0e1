package firewall

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/proxmox"
)

// nodeLockout rejects node rules that are known to block the provider, and warns of those that may, since they are
// evaluated before the cluster's rules. The cluster's firewall may be off, but enabling it checks no node's rules.
func (c *check) nodeLockout(ctx context.Context, run *plannedDefinitions) {
	managesNodeRules := c.scope.Kind == proxmox.FirewallNode && c.want.managed
	if !managesNodeRules || c.planned.AcceptRisk.ValueBool() || !c.fullyKnown() {
		return
	}
	from, err := c.client.LocalAddress(ctx)
	if err != nil {
		return
	}
	known, rules := newDefinitions(), c.resultingRules()
	port := known.blockedPort(from, rules, actionAccept)
	// The rules may name groups, sets and aliases. Those that cannot be read may block anything.
	if planned, undecided := run.merged(); port != 0 && !undecided && planned.fill(ctx, c.client, rules) == nil {
		known, port = planned, planned.blockedPort(from, rules, actionAccept)
	}
	const remedy = "Add a rule before them that accepts this traffic. If something else keeps the node reachable, set accept_lockout_risk = true."
	switch {
	case port == 0:
	case c.closesNode(ctx, known, from):
		c.diags.AddAttributeError(path.Root("rules"), "The node's rules would lock the provider out",
			fmt.Sprintf("The rules block TCP port %d for %s, where the provider runs. %s", port, from, remedy))
	default:
		c.diags.AddAttributeWarning(path.Root("rules"), "The node's rules may lock the provider out",
			fmt.Sprintf("The rules may block TCP port %d for %s, where the provider runs. %s", port, from, remedy))
	}
}

// closesNode reports whether the node's firewall is known to block an address after the change, and not before it.
func (c *check) closesNode(ctx context.Context, known definitions, from netip.Addr) bool {
	j := &job{client: c.client, scope: c.scope, want: ruleset{managed: true}}
	if j.read(ctx) != nil {
		return false
	}
	now := hostRules{c.scope.Node: j.found()}
	blocks := func(hosts hostRules) bool {
		node := hosts[c.scope.Node]
		return isActive(proxmox.FirewallNode, node.options) && known.surelyBlocks(from, node.rules)
	}
	return blocks(now.after([]check{*c})) && known.fill(ctx, c.client, now[c.scope.Node].rules) == nil && !blocks(now)
}

// surelyBlocks reports whether rules are known to block a management port for an address.
func (d definitions) surelyBlocks(from netip.Addr, rules []proxmox.FirewallRule) bool {
	a, rules := connection{from: from, sets: d.sets, aliases: d.aliases}, d.expand(rules)
	for _, entrance := range managementServices {
		a.port, a.macro, a.service = entrance.port, entrance.macro, entrance.portName
		if a.isBlockedBy(rules) {
			return true
		}
	}
	return false
}

// isBlockedBy reports whether a rule is known to block the connection before any may accept it.
func (a connection) isBlockedBy(rules []proxmox.FirewallRule) bool {
	mayAccept := func(rule proxmox.FirewallRule) bool {
		accepts := rule.Type == directionIn && rule.Action == actionAccept && a.match(rule) != never
		return rule.Enabled && (accepts || rule.Type == directionGroup)
	}
	first := slices.IndexFunc(rules, func(rule proxmox.FirewallRule) bool {
		blocks := rule.Enabled && rule.Type == directionIn && a.match(rule) == surely
		return blocks || mayAccept(rule)
	})
	return first >= 0 && !mayAccept(rules[first])
}
