// Package traffic evaluates packets against a firewall's rules as PVE does, so that tests can
// compare two states of a firewall.
package traffic

import (
	"net/netip"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/proxmox"
)

// Packet is a packet to evaluate.
type Packet struct {
	// Direction is "in" or "out". Interface is the guest's network device.
	Direction, Interface, Protocol string
	Source, Destination            netip.Addr
	Port                           int
}

// Firewall is one state of a firewall.
type Firewall struct {
	// Off disables the firewall, which allows everything.
	Off     bool
	Rules   []proxmox.FirewallRule
	Policy  map[string]string
	Groups  map[string][]proxmox.FirewallRule
	Sets    map[string]map[string]bool
	Aliases map[string]string
	// Filters are the allowed source addresses of each network device.
	Filters map[string]map[string]bool
}

// macros defines a few of PVE's macros.
var macros = map[string]struct {
	protocol string
	port     int
}{"SSH": {"tcp", 22}, "DNS": {"udp", 53}, "HTTP": {"tcp", 80}, "HTTPS": {"tcp", 443}}

// Allows reports whether a packet passes. The first matching rule decides, or else the policy.
func (f Firewall) Allows(p Packet) bool {
	if f.Off {
		return true
	}
	if filter, filtered := f.Filters[p.Interface]; filtered && p.Direction == "out" && !f.among(filter, p.Source) {
		return false
	}
	verdict := f.evaluate(f.Rules, p)
	if verdict == "" {
		verdict = f.Policy[p.Direction]
	}
	return verdict == "ACCEPT"
}

// evaluate returns the action of the first matching rule, or "" if none matches.
func (f Firewall) evaluate(list []proxmox.FirewallRule, p Packet) string {
	for _, r := range list {
		switch {
		case !r.Enabled || r.Interface != "" && r.Interface != p.Interface:
		case r.Type == "group":
			if verdict := f.evaluate(f.Groups[r.Action], p); verdict != "" {
				return verdict
			}
		case f.matches(r, p):
			return r.Action
		}
	}
	return ""
}

func (f Firewall) matches(r proxmox.FirewallRule, p Packet) bool {
	if macro, ok := macros[r.Macro]; ok && (macro.protocol != p.Protocol || macro.port != p.Port) {
		return false
	}
	return r.Type == p.Direction && (r.Protocol == "" || r.Protocol == p.Protocol) &&
		f.within(r.Source, p.Source) && f.within(r.Destination, p.Destination) && among(r.DestinationPort, p.Port)
}

func (f Firewall) within(end string, address netip.Addr) bool {
	if end == "" {
		return true
	}
	if set, isSet := strings.CutPrefix(end, "+"); isSet {
		return f.among(f.Sets[set], address)
	}
	if cidr, isAlias := f.Aliases[end]; isAlias {
		end = cidr
	}
	for item := range strings.SplitSeq(end, ",") {
		if prefix, err := netip.ParsePrefix(item); err == nil && prefix.Contains(address) {
			return true
		}
		if single, err := netip.ParseAddr(item); err == nil && single == address {
			return true
		}
	}
	return false
}

// among reports whether a set contains an address. Exceptions take precedence.
func (f Firewall) among(set map[string]bool, address netip.Addr) bool {
	in := false
	for member, except := range set {
		if f.within(member, address) {
			if except {
				return false
			}
			in = true
		}
	}
	return in
}

func among(list string, port int) bool {
	if list == "" {
		return true
	}
	for item := range strings.SplitSeq(list, ",") {
		low, high, isRange := strings.Cut(item, ":")
		if !isRange {
			high = low
		}
		first, err := strconv.Atoi(low)
		last, err2 := strconv.Atoi(high)
		if err == nil && err2 == nil && first <= port && port <= last {
			return true
		}
	}
	return false
}

// Rule parses a rule such as "in ACCEPT tcp 22 from 10.0.0.0/8 to 10.1.1.1 on net0 # comment",
// "group web" or "in SSH(ACCEPT)". The prefix "| " disables it.
func Rule(text string) proxmox.FirewallRule {
	text, comment, _ := strings.Cut(text, " # ")
	words := strings.Fields(text)
	r := proxmox.FirewallRule{Enabled: words[0] != "|", Comment: comment}
	if !r.Enabled {
		words = words[1:]
	}
	r.Type, r.Action = words[0], words[1]
	if macro, action, ok := strings.Cut(r.Action, "("); ok {
		r.Macro, r.Action = macro, strings.TrimSuffix(action, ")")
	}
	for i := 2; i < len(words); i++ {
		switch words[i] {
		case "from":
			i++
			r.Source = words[i]
		case "to":
			i++
			r.Destination = words[i]
		case "on":
			i++
			r.Interface = words[i]
		case "tcp", "udp":
			r.Protocol = words[i]
		default:
			r.DestinationPort = words[i]
		}
	}
	return r
}

// Packets returns one packet for each case that rules about these addresses and the common ports
// can distinguish.
func Packets(addresses ...string) []Packet {
	var all []Packet
	for _, direction := range []string{"in", "out"} {
		for _, iface := range []string{"net0", "net1"} {
			for _, source := range addresses {
				for _, kind := range []string{"tcp/22", "tcp/80", "tcp/443", "tcp/8006", "udp/53", "udp/9", "icmp/0"} {
					protocol, port, _ := strings.Cut(kind, "/")
					number, _ := strconv.Atoi(port)
					all = append(all, Packet{
						Direction: direction, Interface: iface, Protocol: protocol, Port: number,
						Source: netip.MustParseAddr(source), Destination: netip.MustParseAddr("10.1.1.1"),
					})
				}
			}
		}
	}
	return all
}
