// Package netmodel computes which network card, bond, bridge and VLAN carry the traffic of a node's address or of a
// guest's network device. The plans of networks and of guests compare the result before and after a change.
//
// It models these rules of Linux and PVE, and knows nothing of switches and of hand-written routes:
//
//   - A VLAN device takes all frames of its VLAN, before the bond or bridge of its parent sees them.
//   - The ports of a VLAN-aware bridge carry only the VLANs in its list.
//   - For a guest's VLAN on any other Linux bridge, PVE builds a second bridge on VLAN devices of the ports. These
//     stay until the node reboots, and the API does not list them.
//   - The SDN adds bridges, VLAN devices and addresses, which the API does not list either: see [Network.WithSDN].
//   - The node sends a packet through the interface with the longest prefix that contains its destination, or else
//     to the default gateway.
//
// [Vitals] has what a node needs to reach the provider and its cluster, and decides whether a change cuts it off.
package netmodel

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/proxmox"
)

// Network has the interfaces of a node by name. Each interface has the keys that PVE's API lists for it.
type Network map[string]proxmox.Object

// Of converts a node's network configuration from the API to a [Network].
func Of(config proxmox.NetworkConfig) Network {
	n := Network{}
	for _, each := range config.Interfaces {
		n[each["iface"]] = each
	}
	return n
}

func (n Network) names() []string { return slices.Sorted(maps.Keys(n)) }

// IsVLANAware reports whether an interface is a Linux bridge that filters VLANs.
func (n Network) IsVLANAware(name string) bool { return n[name]["bridge_vlan_aware"] == "1" }

// IsPlainBridge reports whether an interface is a Linux bridge that is not VLAN-aware.
func (n Network) IsPlainBridge(name string) bool {
	return n[name]["type"] == "bridge" && !n.IsVLANAware(name)
}

// IsBridge reports whether an interface is a bridge of Linux or Open vSwitch.
func (n Network) IsBridge(name string) bool {
	return strings.HasSuffix(strings.ToLower(n[name]["type"]), "bridge")
}

// IsAbsentCard reports whether the node's interfaces file configures a network card that the node does not have.
func (n Network) IsAbsentCard(name string) bool {
	return slices.Contains([]string{"eth", "ethernet", "OVSPort"}, n[name]["type"]) && n[name]["exists"] != "1"
}

// hasPorts reports whether an interface is a bridge or a bond.
func (n Network) hasPorts(name string) bool {
	return n.IsBridge(name) || strings.HasSuffix(strings.ToLower(n[name]["type"]), "bond")
}

// Ports returns the sorted ports of a bridge or members of a bond, without the internal ports of Open vSwitch.
func (n Network) Ports(name string) []string {
	each := n[name]
	ports := strings.Fields(each["bridge_ports"] + " " + each["slaves"] + " " + each["ovs_ports"] + " " + each["ovs_bonds"])
	if n.IsBridge(name) && each["type"] != "bridge" {
		for other := range n {
			if n[other]["ovs_bridge"] == name && n.hasPorts(other) {
				ports = append(ports, other)
			}
		}
	}
	slices.Sort(ports)
	return slices.DeleteFunc(slices.Compact(ports), n.isInternalPort)
}

func (n Network) isInternalPort(name string) bool {
	return n[name]["type"] == "OVSIntPort" || n[name]["type"] == "ovs-port"
}

// masterOf returns the bridge or bond that has an interface as its port, or "".
func (n Network) masterOf(name string) string {
	for _, other := range n.names() {
		if slices.Contains(n.Ports(other), name) {
			return other
		}
	}
	return ""
}

// parentOf returns the interface below a VLAN device or an internal port of Open vSwitch, and the VLAN tag. A name such
// as bond0.10 works as a bridge's port even without its own entry in the interfaces file.
func (n Network) parentOf(name string) (parent string, vlan int) {
	parent, id := n[name]["vlan-raw-device"], n[name]["vlan-id"]
	if device, tag, isDotted := strings.CutLast(name, "."); isDotted && !n.hasPorts(name) {
		parent, id = device, tag
	}
	if n.isInternalPort(name) {
		parent, id = n[name]["ovs_bridge"], n[name]["ovs_tag"]
	}
	vlan, _ = strconv.Atoi(id)
	return parent, vlan
}

// deviceFor returns the VLAN device that receives the frames of a VLAN from the interface parent, or "".
func (n Network) deviceFor(parent string, vlan int) string {
	if vlan == 0 {
		return ""
	}
	for _, name := range append(n.names(), parent+"."+strconv.Itoa(vlan)) {
		on, id := n.parentOf(name)
		isForVLAN := on == parent && id == vlan
		if isForVLAN && (n[name]["autostart"] == "1" || n.masterOf(name) != "") {
			return name
		}
	}
	return ""
}

// Below returns an interface and all interfaces that it depends on, such as its ports and their members.
func (n Network) Below(name string) []string {
	found := []string{name}
	for i := 0; i < len(found); i++ {
		parent, _ := n.parentOf(found[i])
		for _, lower := range append(n.Ports(found[i]), parent) {
			if lower != "" && !slices.Contains(found, lower) {
				found = append(found, lower)
			}
		}
	}
	return found
}

// PortsMovedSince returns the ports that have moved from one bridge or bond to another since the earlier network. A
// move counts only if the former bridge or bond still exists, and neither of the two is stacked on the other.
func (n Network) PortsMovedSince(earlier Network) []string {
	var moved []string
	for _, name := range n.names() {
		for _, port := range n.Ports(name) {
			former := earlier.masterOf(port)
			isStacked := slices.Contains(n.Below(former), name) || slices.Contains(n.Below(name), former)
			if n[former] != nil && !isStacked {
				moved = append(moved, port)
			}
		}
	}
	return moved
}

// deepestStack limits the recursion through stacked interfaces, so that it ends even if they form a cycle.
const deepestStack = 8

// MTU returns the MTU of an interface. Without a configured MTU, a VLAN device has the MTU of its parent, and a bridge
// has the smallest MTU of its ports, but at most the default.
func (n Network) MTU(name string) int { return n.mtu(name, 0) }

func (n Network) mtu(name string, depth int) int {
	lower := strings.Fields(n[name]["bridge_ports"])
	if parent, _ := n.parentOf(name); parent != "" {
		lower = append(lower, parent)
	}
	own, _ := strconv.Atoi(n[name]["mtu"])
	if own != 0 || len(lower) == 0 || depth > deepestStack {
		return cmp.Or(own, proxmox.DefaultMTU)
	}
	var sizes []int
	if n.IsBridge(name) {
		sizes = append(sizes, proxmox.DefaultMTU)
	}
	for _, each := range lower {
		sizes = append(sizes, n.mtu(each, depth+1))
	}
	return slices.Min(sizes)
}

// span is a range of VLANs.
type span struct{ first, last int }

// spansIn parses a list of VLAN IDs and ranges, as in a bridge's VLAN list or a network device's trunks.
func spansIn(list string) []span {
	const lastVLAN = 4094
	var spans []span
	for _, item := range strings.FieldsFunc(list, func(r rune) bool { return strings.ContainsRune(" ,;", r) }) {
		from, to, _ := strings.Cut(item, "-")
		first, _ := strconv.Atoi(from)
		last, _ := strconv.Atoi(to)
		spans = append(spans, span{first, min(max(first, last), lastVLAN)})
	}
	return spans
}

// VLANsIn returns the VLANs of a list of ids and ranges.
func VLANsIn(list string) []int {
	var vlans []int
	for _, each := range spansIn(list) {
		for vlan := each.first; vlan <= each.last; vlan++ {
			vlans = append(vlans, vlan)
		}
	}
	return vlans
}
