package firewall

import (
	"context"
	"net/netip"
	"regexp"

	"terraform-provider-proxmox/internal/proxmox"
)

// What means the same has one spelling here: by it the configuration, the state and
// what PVE has are compared, and it is what PVE is sent. PVE itself keeps much of it as
// it was written, 10.0.0.1/32 in a rule but 10.0.0.1 in a set.

// plainNetwork spells an address or a network: a host without its length, IPv6 in
// lower case and shortened. A name stays as it is.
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

// endPart is an item of a list, an end of a range, or a part of a name, which is never
// an address.
var endPart = regexp.MustCompile(`[^,-]+`)

// plainEnd spells one end of a rule: a list, a range or a name.
func plainEnd(text string) string { return endPart.ReplaceAllStringFunc(text, plainNetwork) }

// plainComment spells a comment. PVE stores "0" as no comment.
func plainComment(comment string) string {
	if comment == "0" {
		return ""
	}
	return comment
}

// plainRule spells a rule. PVE logs nothing of one without a level.
func plainRule(r proxmox.FirewallRule) proxmox.FirewallRule {
	r.Source, r.Destination = plainEnd(r.Source), plainEnd(r.Destination)
	r.Comment = plainComment(r.Comment)
	if r.LogLevel == "nolog" {
		r.LogLevel = ""
	}
	return r
}

// plainRules reads the rules of a firewall.
func plainRules(ctx context.Context, client *proxmox.Client, scope proxmox.FirewallScope) (proxmox.FirewallRules, error) {
	list, err := client.Firewall.Rules(ctx, scope)
	for i, rule := range list.Rules {
		list.Rules[i] = plainRule(rule)
	}
	return list, err
}
