package netmodel

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/proxmox"
)

// prefixesOf returns the addresses of an interface, with their prefix lengths.
func prefixesOf(each proxmox.Object) []netip.Prefix {
	var prefixes []netip.Prefix
	for text := range strings.FieldsSeq(each["cidr"] + " " + each["cidr6"] + " " + each[gatewaysKey]) {
		if prefix, err := netip.ParsePrefix(text); err == nil {
			prefixes = append(prefixes, prefix)
		}
	}
	return prefixes
}

// LostAddresses returns the addresses that an interface has, and no longer has in another network.
func (n Network) LostAddresses(after Network, name string) (lost []string) {
	for _, was := range prefixesOf(n[name]) {
		if !slices.ContainsFunc(prefixesOf(after[name]), func(is netip.Prefix) bool { return is.Addr() == was.Addr() }) {
			lost = append(lost, was.Addr().String())
		}
	}
	return lost
}

// Gateway returns the node's default gateway for the IP version of an address, and its interface. That is "" without one.
func (n Network) Gateway(like netip.Addr) (uplink string, gateway netip.Addr) {
	key := "gateway"
	if like.Is6() {
		key = "gateway6"
	}
	for _, name := range n.names() {
		if address, err := netip.ParseAddr(n[name][key]); err == nil {
			return name, address
		}
	}
	return "", netip.Addr{}
}

// noRoute is the prefix length for an address that is in no subnet.
const noRoute = -1

// prefixLength returns the length of the longest prefix that contains an address, among the interfaces other than except.
func (n Network) prefixLength(address netip.Addr, except string) int {
	longest := noRoute
	for name, each := range n {
		for _, prefix := range prefixesOf(each) {
			if name != except && prefix.Contains(address) {
				longest = max(longest, prefix.Bits())
			}
		}
	}
	return longest
}

// linkOfGateway returns why the node needs the gateway of an interface, or the zero value.
func (v Vitals) linkOfGateway(n Network, each proxmox.Object) (link VitalLink) {
	if each["gateway"]+each["gateway6"] == "" {
		return link
	}
	for _, peer := range slices.SortedFunc(maps.Keys(v.peers), netip.Addr.Compare) {
		uplink, gateway := n.Gateway(peer)
		if uplink != each["iface"] || n.prefixLength(peer, "") != noRoute {
			continue
		}
		if link.Why == "" {
			link.Why = fmt.Sprintf("the default gateway %s, through which the node reaches %s", gateway, v.peers[peer].Why)
		}
		link = link.And(VitalLink{IsProvider: v.peers[peer].IsProvider, IsCorosync: v.peers[peer].IsCorosync})
	}
	return link
}

// Cut is one way in which a change cuts a node off.
type Cut struct {
	Link VitalLink
	// Cause is a sentence that starts with the name of an interface.
	Cause string
}

// Diversions returns the addresses that newly keep the node from reaching the provider, its gateway or another node.
func (v Vitals) Diversions(before, after Network) []Cut {
	known := v.diversionsIn(before)
	return slices.DeleteFunc(v.diversionsIn(after), func(each Cut) bool { return slices.Contains(known, each) })
}

func (v Vitals) diversionsIn(n Network) (cuts []Cut) {
	peers := maps.Clone(v.peers)
	// A provider that runs on the node has one of its addresses.
	maps.DeleteFunc(peers, func(peer netip.Addr, _ VitalLink) bool { return v.Own[peer].Why != "" && n.hasOwn(peer) })
	for _, version := range []netip.Addr{netip.IPv4Unspecified(), netip.IPv6Unspecified()} {
		if uplink, gateway := n.Gateway(version); uplink != "" && !gateway.IsLinkLocalUnicast() {
			peers[gateway] = VitalLink{Why: gateway.String() + ", the node's default gateway", IsProvider: true}
		}
	}
	sorted := slices.SortedFunc(maps.Keys(peers), netip.Addr.Compare)
	for _, name := range n.names() {
		for _, prefix := range prefixesOf(n[name]) {
			cause := fmt.Sprintf("%s gets the address %s, and with it ", n.nameInSentence(name), prefix)
			attracted := slices.IndexFunc(sorted, func(peer netip.Addr) bool { return n.attracts(name, prefix, peer) })
			switch taken, isTaken := peers[prefix.Addr()]; {
			case isTaken:
				cuts = append(cuts, Cut{taken, cause + taken.Why + "."})
			case attracted >= 0 && v.Own[prefix.Addr()].Why == "":
				link := peers[sorted[attracted]]
				cuts = append(cuts, Cut{link, cause + "all traffic for " + link.Why + "."})
			case n[name][gatewaysKey] != "" && n.overlapping(prefix) != "":
				cuts = append(cuts, Cut{VitalLink{}, fmt.Sprintf("%s has the subnet %s, which overlaps that of %s, so some hosts get no response.", n.nameInSentence(name), prefix.Masked(), n.overlapping(prefix))})
			}
		}
	}
	return cuts
}

// overlapping returns one of the node's own interfaces whose subnet overlaps that of a VNet, or "". A single address
// is routed on purpose.
func (n Network) overlapping(prefix netip.Prefix) (first string) {
	overlaps := func(other netip.Prefix) bool {
		return other.Overlaps(prefix) && !other.IsSingleIP() && !prefix.IsSingleIP()
	}
	for name, each := range n {
		isOwn := each[roleKey] == "" && slices.ContainsFunc(prefixesOf(each), overlaps)
		if isOwn && (first == "" || name < first) {
			first = name
		}
	}
	return first
}

// hasOwn reports whether an interface has an address.
func (n Network) hasOwn(address netip.Addr) bool {
	return slices.ContainsFunc(n.names(), func(name string) bool {
		return slices.ContainsFunc(prefixesOf(n[name]), func(prefix netip.Prefix) bool { return prefix.Addr() == address })
	})
}

// attracts reports whether the traffic for a peer leaves through an interface only because of one of its addresses.
func (n Network) attracts(name string, prefix netip.Prefix, peer netip.Addr) bool {
	if !prefix.Contains(peer) {
		return false
	}
	if uplink, _ := n.Gateway(peer); uplink == name {
		return false
	}
	// Of two equal prefixes Linux uses the one that came first, which the next boot may change.
	rival := n.prefixLength(peer, name)
	return prefix.Bits() > rival || (prefix.Bits() == rival && !n.PathOf(name).HasCard)
}

// nameInSentence returns the name of an interface as the subject of a sentence.
func (n Network) nameInSentence(name string) string {
	if n[name][roleKey] != "" {
		return n.describe(name) + ","
	}
	return name
}

// Rewired returns the vital interfaces that get other interfaces below them.
func (v Vitals) Rewired(before, after Network) []Cut {
	var cuts []Cut
	for _, name := range before.names() {
		if link, isVital := v.LinkOn(before, before[name]); isVital && !slices.Equal(before.Below(name), after.Below(name)) {
			cuts = append(cuts, Cut{link, fmt.Sprintf("%s has %s, and its connection to the switch changes.", name, link.Why)})
		}
	}
	return cuts
}
