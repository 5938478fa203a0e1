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

// entrances are the TCP ports that are to stay open to the provider: PVE's API
// and SSH; with them the macros and services that stand for them.
var entrances = []struct {
	port           int
	macro, service string
}{{8006, "PMG", ""}, {22, "SSH", "ssh"}}

// managementSet is the set whose members PVE itself lets reach the nodes where
// no rule decides: pve-firewall judges it after the rules and before the policy.
const managementSet = "management"

// closed tells why the planned firewall may lock out who comes from an address, or "". What
// other resources have planned counts as done; all else is read from PVE, unless the resource
// alone is seen to keep the way open.
func (c *check) closed(ctx context.Context, from netip.Addr, planned definitions) (why string, err error) {
	lists, err := c.clusterRules(ctx)
	if err != nil {
		return "", err
	}
	if !slices.ContainsFunc(lists, func(rules []proxmox.FirewallRule) bool { return c.shut(from, rules) != "" }) {
		return "", nil
	}
	planned.put(c.defined())
	if err := planned.fillOptions(ctx, c.client); err != nil {
		return "", err
	}
	return planned.closed(ctx, c.client, from, lists...)
}

// closed tells why one of some lists of the cluster's rules may lock out who comes from an
// address, or "".
func (d definitions) closed(ctx context.Context, client *proxmox.Client, from netip.Addr, lists ...[]proxmox.FirewallRule) (why string, err error) {
	if err := d.fill(ctx, client, lists...); err != nil {
		return "", err
	}
	for _, rules := range lists {
		if why := d.shut(from, rules); why != "" {
			return why, nil
		}
	}
	return "", nil
}

// clusterRules are the lists that the cluster may have after the apply.
func (c *check) clusterRules(ctx context.Context) ([][]proxmox.FirewallRule, error) {
	if c.want.managed && c.planned.marker() == "" {
		return [][]proxmox.FirewallRule{c.want.rules}, nil
	}
	has, err := plainRules(ctx, c.client, c.scope)
	return c.results(has.Rules), err
}

// narrows tells why the plan closes the way that a cluster's firewall, which is enabled
// elsewhere, is seen to keep open; "" where it does not.
func (c *check) narrows(ctx context.Context, planned definitions) (why string, err error) {
	now := newDefinitions()
	if err := now.fillOptions(ctx, c.client); err != nil || now.options[keyEnable] != "1" {
		return "", err
	}
	after := newDefinitions()
	maps.Copy(after.options, now.options)
	if after.put(planned); after.options[keyEnable] != "1" {
		return "", nil
	}
	from, err := c.client.LocalAddress(ctx)
	if err != nil {
		return "", err
	}
	has, err := plainRules(ctx, c.client, proxmox.FirewallScope{Kind: proxmox.FirewallCluster})
	if err != nil {
		return "", err
	}
	if why, err := now.closed(ctx, c.client, from, has.Rules); err != nil || why != "" {
		return "", err
	}
	lists := [][]proxmox.FirewallRule{has.Rules}
	if c.scope.Kind == proxmox.FirewallCluster {
		if lists, err = c.clusterRules(ctx); err != nil {
			return "", err
		}
	}
	return after.closed(ctx, c.client, from, lists...)
}

// results are the lists that the plan may make of one with rules of others. How
// it is changed depends on whether it is in force by then, and with it where
// among the others new rules land.
func (c *check) results(has []proxmox.FirewallRule) [][]proxmox.FirewallRule {
	own := c.planned.marker()
	if before := c.state.marker(); !c.state.Rules.IsNull() && before != own {
		// Another tag makes it another resource: this one's rules go first.
		has = slices.DeleteFunc(slices.Clone(has), before.has)
	}
	if !c.want.managed {
		return [][]proxmox.FirewallRule{has}
	}
	var lists [][]proxmox.FirewallRule
	for _, o := range []plan.Options{{}, {Live: true, Exact: true}} {
		o.Owned = own.has
		list := plan.NewList(has)
		for _, step := range plan.Rules(has, c.want.rules, o) {
			list.Apply(step)
		}
		lists = append(lists, list.Rules())
	}
	return lists
}

// shut is [definitions.shut] with what the resource itself configures.
func (c *check) shut(from netip.Addr, rules []proxmox.FirewallRule) string {
	return c.defined().shut(from, rules)
}

// shut tells why a list of rules may lock out who comes from an address, or "".
func (d definitions) shut(from netip.Addr, rules []proxmox.FirewallRule) string {
	a, rules := approach{from: from, sets: d.sets, aliases: d.aliases}, d.expand(rules)
	otherwise := d.options["policy_in"]
	if a.among(d.sets[managementSet]) == surely {
		otherwise = accepts
	}
	for _, entrance := range entrances {
		a.port, a.macro, a.service = entrance.port, entrance.macro, entrance.service
		if !a.open(rules, otherwise) {
			return fmt.Sprintf("no rule is known to accept TCP port %d from %s, where the provider runs", a.port, from)
		}
	}
	return ""
}

// approach is the provider on its way to a port of a node.
type approach struct {
	from           netip.Addr
	port           int
	macro, service string
	sets           map[string]members
	// aliases are by their names in lower case.
	aliases map[string]string
}

// likelihood is whether something holds for the approach.
type likelihood int

const (
	never likelihood = iota
	perhaps
	surely
)

// open reports whether the rules surely let it in. A security group that is left
// among them may refuse it, and a name that is not known may mean anything.
func (a approach) open(rules []proxmox.FirewallRule, policy string) bool {
	for _, rule := range rules {
		if !rule.Enabled || rule.Type != directionIn && rule.Type != directionGroup {
			continue
		}
		match := a.match(rule)
		switch {
		case rule.Type == directionGroup:
			return false
		case rule.Action == accepts && match == surely:
			return true
		case rule.Action != accepts && match != never:
			return false
		}
	}
	return policy == accepts
}

func (a approach) match(rule proxmox.FirewallRule) likelihood {
	match := surely
	for _, part := range []likelihood{a.protocol(rule), a.ports(rule.DestinationPort), a.sender(rule.Source)} {
		match = min(match, part)
	}
	if rule.Interface != "" || rule.Destination != "" || rule.SourcePort != "" {
		match = min(match, perhaps)
	}
	return match
}

func (a approach) protocol(rule proxmox.FirewallRule) likelihood {
	switch {
	case rule.Protocol != "" && rule.Protocol != "tcp" && rule.Protocol != "6":
		return never
	case rule.Macro == "" || rule.Macro == a.macro:
		return surely
	}
	return perhaps
}

func (a approach) ports(list string) likelihood {
	if list == "" {
		return surely
	}
	best := never
	for _, item := range strings.Split(list, ",") {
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

func (a approach) sender(end string) likelihood {
	name := referenceOf(end)
	switch {
	case end == "":
		return surely
	case strings.HasPrefix(name, "+"):
		set := a.sets[name[1:]]
		if set == nil {
			return perhaps
		}
		return a.among(set)
	case name != "":
		cidr := a.aliases[name]
		if cidr == "" {
			return perhaps
		}
		return a.in(cidr)
	case strings.Contains(end, "-"):
		return perhaps
	}
	best := never
	for _, item := range strings.Split(end, ",") {
		best = max(best, a.in(item))
	}
	return best
}

// among reports whether a set holds the address, and none of its exceptions.
func (a approach) among(set members) likelihood {
	best, most := never, surely
	for address, except := range set {
		in := a.sender(address)
		if except {
			most = min(most, surely-in)
			continue
		}
		best = max(best, in)
	}
	return min(best, most)
}

func (a approach) in(cidr string) likelihood {
	if network, ok := plan.Network(cidr); ok && network.Contains(a.from) {
		return surely
	}
	return never
}
