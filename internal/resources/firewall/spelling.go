package firewall

import (
	"context"
	"net/netip"
	"regexp"

	"terraform-provider-proxmox/internal/proxmox"
)

// Equivalent values have one normalized form, which is sent to PVE and used to compare
// configuration, state and PVE's values. PVE itself normalizes little: it keeps 10.0.0.1/32 in a
// rule, but stores 10.0.0.1 in a set.

// plainNetwork normalizes an address or a network: a host has no prefix length, and IPv6 is
// lowercase and compressed. A name is returned unchanged.
func plainNetwork(text string) string {
	if address, err := netip.ParseAddr(text); err == nil {
		return address.String()
	}
	network, err := netip.ParsePrefix(text)
	switch {
	case err != nil:
		return text
	case network.IsSingleIP():
		return network.Addr().String()
	}
	return network.Masked().String()
}

// endPart matches a list item, one end of a range, or a part of a name, which is never an address.
var endPart = regexp.MustCompile(`[^,-]+`)

// plainEnd normalizes a rule's source or destination: a list, a range or a name.
func plainEnd(text string) string { return endPart.ReplaceAllStringFunc(text, plainNetwork) }

// plainComment normalizes a comment. PVE stores "0" as no comment.
func plainComment(comment string) string {
	if comment == "0" {
		return ""
	}
	return comment
}

// plainRule normalizes a rule. PVE does not log a rule without a log level, so "nolog" is dropped.
func plainRule(r proxmox.FirewallRule) proxmox.FirewallRule {
	r.Source, r.Destination = plainEnd(r.Source), plainEnd(r.Destination)
	r.Comment = plainComment(r.Comment)
	if r.LogLevel == "nolog" {
		r.LogLevel = ""
	}
	return r
}

// plainRules reads and normalizes the rules of a firewall.
func plainRules(ctx context.Context, client *proxmox.Client, scope proxmox.FirewallScope) (proxmox.FirewallRules, error) {
	list, err := client.Firewall.Rules(ctx, scope)
	for i, rule := range list.Rules {
		list.Rules[i] = plainRule(rule)
	}
	return list, err
}
