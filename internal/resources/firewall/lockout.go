package firewall

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/resources/firewall/plan"
)

// managementSet is the set whose members PVE allows to reach the nodes if no rule matches:
// pve-firewall evaluates it after the rules and before the policy.
const managementSet = "management"

// blockReason returns the reason why the planned firewall may block an address, or "". Changes that
// other resources have planned count as applied. Everything else is read from PVE, unless this
// resource alone is known to allow the address.
func (c *check) blockReason(ctx context.Context, from netip.Addr, planned definitions) (why string, err error) {
	lists, err := c.clusterRules(ctx)
	if err != nil {
		return "", err
	}
	if !slices.ContainsFunc(lists, func(rules []proxmox.FirewallRule) bool { return c.rulesBlockReason(from, rules) != "" }) {
		return "", nil
	}
	planned.put(c.defined())
	if err := planned.fillOptions(ctx, c.client); err != nil {
		return "", err
	}
	return planned.blockReason(ctx, c.client, from, lists...)
}

// blockReason returns the reason why any of the lists of cluster rules may block an address, or "".
func (d definitions) blockReason(ctx context.Context, client *proxmox.Client, from netip.Addr, lists ...[]proxmox.FirewallRule) (why string, err error) {
	if err := d.fill(ctx, client, lists...); err != nil {
		return "", err
	}
	for _, rules := range lists {
		if why := d.rulesBlockReason(from, rules); why != "" {
			return why, nil
		}
	}
	return "", nil
}

// clusterRules returns the rule lists that the cluster may have after the apply.
func (c *check) clusterRules(ctx context.Context) ([][]proxmox.FirewallRule, error) {
	if c.want.managed && c.planned.marker() == "" {
		return [][]proxmox.FirewallRule{c.resultingRules()}, nil
	}
	has, err := readNormalizedRules(ctx, c.client, c.scope)
	return c.possibleRules(has.Rules), err
}

// newBlockReason returns the reason why the plan may block the provider in a cluster firewall that is
// enabled elsewhere and is known to allow it now, or "".
func (c *check) newBlockReason(ctx context.Context, planned definitions) (why string, err error) {
	now := newDefinitions()
	if err := now.fillOptions(ctx, c.client); err != nil || now.options[keyEnable] != "1" {
		return "", err
	}
	// A removed set or alias stays while a rule uses it, but PVE's use of the management set does not keep that.
	maps.DeleteFunc(planned.sets, func(name string, set members) bool { return set == nil && name != managementSet })
	maps.DeleteFunc(planned.aliases, func(_, cidr string) bool { return cidr == "" })
	after := newDefinitions()
	maps.Copy(after.options, now.options)
	if after.put(planned); after.options[keyEnable] != "1" {
		return "", nil
	}
	from, err := c.client.LocalAddress(ctx)
	if err != nil {
		return "", err
	}
	has, err := readNormalizedRules(ctx, c.client, proxmox.FirewallScope{Kind: proxmox.FirewallCluster})
	if err != nil {
		return "", err
	}
	if why, err := now.blockReason(ctx, c.client, from, has.Rules); err != nil || why != "" {
		return "", err
	}
	lists := [][]proxmox.FirewallRule{has.Rules}
	if c.scope.Kind == proxmox.FirewallCluster {
		if lists, err = c.clusterRules(ctx); err != nil {
			return "", err
		}
	}
	return after.blockReason(ctx, c.client, from, lists...)
}

// possibleRules returns the lists that the plan may produce from one that contains unmanaged rules. The
// steps, and so the positions of new rules among the others, depend on whether the firewall is
// active by then.
func (c *check) possibleRules(has []proxmox.FirewallRule) [][]proxmox.FirewallRule {
	own, before := c.planned.marker(), c.state.marker()
	owned := own.in(has)
	switch {
	case c.sharedRules != nil:
		owned = ownedByContent(has, c.state.ruleset().rules, c.want.rules)
	case !c.state.Rules.IsNull() && before != own:
		// A different tag replaces the resource, so the rules with the old tag are removed first.
		has = slices.DeleteFunc(slices.Clone(has), before.has)
		owned = own.in(has)
	}
	if !c.want.managed {
		return [][]proxmox.FirewallRule{has}
	}
	var lists [][]proxmox.FirewallRule
	for _, o := range writeModes {
		o.Owned = owned
		lists = append(lists, arranged(has, c.want.rules, o))
	}
	return lists
}

// resultingRules returns the wanted rules, among those of others if the list is known to have any.
func (c *check) resultingRules() []proxmox.FirewallRule {
	if c.sharedRules == nil || !c.want.managed {
		return c.want.rules
	}
	lists := c.possibleRules(c.sharedRules)
	return lists[len(lists)-1]
}

// rulesBlockReason is [definitions.rulesBlockReason] with only the resource's own definitions.
func (c *check) rulesBlockReason(from netip.Addr, rules []proxmox.FirewallRule) string {
	return c.defined().rulesBlockReason(from, rules)
}

// rulesBlockReason returns the reason why a list of rules may block an address, or "".
func (d definitions) rulesBlockReason(from netip.Addr, rules []proxmox.FirewallRule) string {
	otherwise := d.options["policy_in"]
	if (connection{from: from, sets: d.sets, aliases: d.aliases}).inSet(d.sets[managementSet]) == surely {
		otherwise = actionAccept
	}
	if port := d.blockedPort(from, rules, otherwise); port != 0 {
		return fmt.Sprintf("no rule is known to accept TCP port %d from %s, where the provider runs", port, from)
	}
	return ""
}

// blockedPort returns the first management port that rules and a policy may block for an address, or 0.
func (d definitions) blockedPort(from netip.Addr, rules []proxmox.FirewallRule, policy string) int {
	a, rules := connection{from: from, sets: d.sets, aliases: d.aliases}, d.expand(rules)
	for _, entrance := range managementServices {
		a.port, a.macro, a.service = entrance.port, entrance.macro, entrance.portName
		if !a.allowedBy(rules, policy) {
			return a.port
		}
	}
	return 0
}

// connection is a connection from the provider to a port of a node.
type connection struct {
	from           netip.Addr
	port           int
	macro, service string
	sets           map[string]members
	// aliases is keyed by lowercase name.
	aliases map[string]string
}

// likelihood is the three-valued result of matching a connection.
type likelihood int

const (
	never likelihood = iota
	perhaps
	surely
)

// allowedBy reports whether the rules definitely allow the connection. An unexpanded security group may
// block it, and an unknown name may match anything.
func (a connection) allowedBy(rules []proxmox.FirewallRule, policy string) bool {
	for _, rule := range rules {
		mayMatchIncoming := rule.Type == directionIn || rule.Type == directionGroup
		if !rule.Enabled || !mayMatchIncoming {
			continue
		}
		match := a.match(rule)
		switch {
		case rule.Type == directionGroup:
			return false
		case rule.Action == actionAccept && match == surely:
			return true
		case rule.Action != actionAccept && match != never:
			return false
		}
	}
	return policy == actionAccept
}

func (a connection) match(rule proxmox.FirewallRule) likelihood {
	match := surely
	for _, part := range []likelihood{a.protocol(rule), a.ports(rule.DestinationPort), a.source(rule.Source)} {
		match = min(match, part)
	}
	if rule.Interface != "" || rule.Destination != "" || rule.SourcePort != "" {
		match = min(match, perhaps)
	}
	return match
}

func (a connection) protocol(rule proxmox.FirewallRule) likelihood {
	switch {
	case rule.Protocol != "" && rule.Protocol != "tcp" && rule.Protocol != "6":
		return never
	case rule.Macro == "" || rule.Macro == a.macro:
		return surely
	}
	return perhaps
}

func (a connection) ports(list string) likelihood {
	if list == "" {
		return surely
	}
	best := never
	for item := range strings.SplitSeq(list, ",") {
		first, last, numeric := plan.PortRange(item)
		switch {
		case numeric && first <= a.port && a.port <= last, item == a.service && item != "":
			return surely
		case !numeric:
			best = perhaps
		}
	}
	return best
}

func (a connection) source(end string) likelihood {
	name := referenceOf(end)
	switch {
	case end == "":
		return surely
	case strings.HasPrefix(name, "+"):
		set := a.sets[name[1:]]
		if set == nil {
			return perhaps
		}
		return a.inSet(set)
	case name != "":
		cidr := a.aliases[name]
		if cidr == "" {
			return perhaps
		}
		return a.in(cidr)
	case strings.Contains(end, "-"):
		return a.inRange(end)
	}
	best := never
	for item := range strings.SplitSeq(end, ",") {
		best = max(best, a.in(item))
	}
	return best
}

// inRange returns whether a range such as 10.0.0.1-10.0.0.9 contains the address.
func (a connection) inRange(text string) likelihood {
	from, to, _ := strings.Cut(text, "-")
	first, _ := netip.ParseAddr(from)
	last, _ := netip.ParseAddr(to)
	switch {
	case !first.IsValid() || !last.IsValid():
		return perhaps
	case first.Compare(a.from) <= 0 && a.from.Compare(last) <= 0:
		return surely
	}
	return never
}

// inSet returns whether the set contains the address and none of its exceptions do.
func (a connection) inSet(set members) likelihood {
	best, most := never, surely
	for address, except := range set {
		in := a.source(address)
		if except {
			most = min(most, surely-in)
			continue
		}
		best = max(best, in)
	}
	return min(best, most)
}

func (a connection) in(cidr string) likelihood {
	if network, ok := plan.Network(cidr); ok && network.Contains(a.from) {
		return surely
	}
	return never
}
