package firewall

import (
	"context"
	"net/netip"

	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox"
)

// Equivalent values have one normalized form, which is sent to PVE and used to compare
// configuration, state and PVE's values. PVE itself normalizes little: it keeps 10.0.0.1/32 in a
// rule, but stores 10.0.0.1 in a set.

// normalizeNetwork normalizes an address or a network: a host has no prefix length, and IPv6 is
// lowercase and compressed. A name is returned unchanged.
func normalizeNetwork(text string) string {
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

// endpointPart matches a list item, one end of a range, or a part of a name, which is never an address.
var endpointPart = lazyregexp.New(`[^,-]+`)

// normalizeEndpoint normalizes a rule's source or destination: a list, a range or a name.
func normalizeEndpoint(text string) string {
	return endpointPart.ReplaceAllStringFunc(text, normalizeNetwork)
}

// normalizeComment normalizes a comment. PVE stores "0" as no comment.
func normalizeComment(comment string) string {
	if comment == "0" {
		return ""
	}
	return comment
}

// normalizeRule normalizes a rule. PVE does not log a rule without a log level, so "nolog" is dropped.
func normalizeRule(r proxmox.FirewallRule) proxmox.FirewallRule {
	r.Source, r.Destination = normalizeEndpoint(r.Source), normalizeEndpoint(r.Destination)
	r.Comment = normalizeComment(r.Comment)
	if r.LogLevel == "nolog" {
		r.LogLevel = ""
	}
	return r
}

// readNormalizedRules reads and normalizes the rules of a firewall.
func readNormalizedRules(ctx context.Context, client *proxmox.Client, scope proxmox.FirewallScope) (proxmox.FirewallRules, error) {
	list, err := client.Firewall.Rules(ctx, scope)
	for i, rule := range list.Rules {
		list.Rules[i] = normalizeRule(rule)
	}
	return list, err
}
