package pvelab

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"
)

// This file follows a frame from the switch through a node, as Linux receives it. The switch carries every VLAN to
// every card, and the clients are in all of them. A tag of "" is an untagged frame.

// guestSlot is a network device of a guest.
type guestSlot struct {
	vmid int
	slot string
}

// bridgeVLAN is a VLAN within a bridge.
type bridgeVLAN struct{ bridge, tag string }

// journey has where the frames of one VLAN of the switch arrive.
type journey struct {
	// local are the interfaces that hand them to the node itself.
	local   []string
	bridged []bridgeVLAN
}

// deepestStack ends the journey in interfaces that are stacked on themselves.
const deepestStack = 8

// receive follows the frames with a tag from each card.
func (n *node) receive(tag string) journey {
	var j journey
	for _, name := range n.network.order {
		if n.hasCard(n.network, name) {
			n.pass(&j, name, tag, 0)
		}
	}
	return j
}

// pass hands a frame to an interface. A VLAN device on it comes before its bond or bridge, and that before the node itself.
func (n *node) pass(j *journey, name, tag string, depth int) {
	device, master := n.vlanDevice(name, tag), n.masterOf(name)
	if tag == "" && n.network.byName[name]["bridge_vlan_aware"] != nil {
		device = n.vlanDevice(name, "1") // With that device, the bridge itself no longer gets VLAN 1 untagged.
	}
	switch {
	case depth > deepestStack:
	case device != "":
		n.pass(j, device, "", depth+1)
		for _, inner := range n.network.order {
			if n.network.byName[inner]["vlan-raw-device"] == device {
				n.pass(j, inner, "", depth+1)
			}
		}
	case master == "" && tag == "":
		j.local = append(j.local, name)
	case master != "" && n.network.byName[master].admits(tag):
		if tag == "" || n.sdnDevices.filtersOrdinaryTags(master) {
			j.bridged = append(j.bridged, bridgeVLAN{master, tag})
		}
		for _, port := range n.network.byName[master].list("ovs_ports") {
			if f := n.network.byName[port]; f["type"] == "OVSIntPort" && f.text("ovs_tag") == tag {
				j.local = append(j.local, port)
			}
		}
		n.pass(j, master, tag, depth+1)
	}
}

// admits reports whether the ports of a bond or bridge let a tag in.
func (f iface) admits(tag string) bool {
	if f["bridge_vlan_aware"] == nil || tag == "" || tag == "1" {
		return true
	}
	return slices.ContainsFunc(f.list("bridge_vids"), func(span string) bool {
		from, to, _ := strings.Cut(span, "-")
		return number(from) <= number(tag) && number(tag) <= number(orDefault(to, from))
	})
}

// masterOf returns the bond or bridge that has an interface as its port, or "".
func (n *node) masterOf(name string) string {
	if slices.Contains(n.releasedPorts, name) {
		return ""
	}
	return cmp.Or(n.network.portOf(name, ""), n.sdnDevices.ports[name], n.guestVLANs[name])
}

// portsLostSince returns the ports that a reload gives to their new bridge before their old one releases them.
func (i interfaces) portsLostSince(before interfaces) (lost []string) {
	for at, name := range i.order {
		for _, port := range i.byName[name].list("bridge_ports") {
			former := before.portOf(port, "")
			if i.byName[former]["type"] == "bridge" && slices.Contains(i.order[at+1:], former) {
				lost = append(lost, port)
			}
		}
	}
	return lost
}

// vlanDevice returns the device for a tag on an interface, or "". A bridge's port needs no stanza.
func (n *node) vlanDevice(parent, tag string) string {
	if tag == "" {
		return ""
	}
	for _, name := range n.network.order {
		f := n.network.byName[name]
		if f["vlan-raw-device"] == parent && f["vlan-id"] == tag && (n.active[name] || n.masterOf(name) != "") {
			return name
		}
	}
	if name := parent + "." + tag; n.masterOf(name) != "" {
		return name
	}
	return ""
}

// tagsInUse returns "" and the tags for which the node has an interface.
func (n *node) tagsInUse() []string {
	tags := []string{""}
	for name, f := range n.network.byName {
		tags = append(tags, f.text("vlan-id"), f.text("ovs_tag"))
		for _, port := range append(f.list("bridge_ports"), name) {
			_, tag, _ := strings.CutLast(port, ".")
			tags = append(tags, tag)
		}
	}
	for device := range n.sdnDevices.ports {
		_, tag, _ := strings.CutLast(device, ".")
		tags = append(tags, tag)
	}
	slices.Sort(tags)
	return slices.Compact(tags)
}

// hasAddress reports whether the node is reachable at its address.
func (n *node) hasAddress() bool {
	var reached []string
	for _, tag := range n.tagsInUse() {
		reached = append(reached, n.receive(tag).local...)
	}
	return slices.ContainsFunc(reached, n.respondsOn) && (!n.isRouted || slices.ContainsFunc(reached, n.routesToClients))
}

// respondsOn reports whether an interface has the node's address.
func (n *node) respondsOn(name string) bool {
	f := n.network.byName[name]
	hasIt := f["address"] == n.ip || strings.HasPrefix(n.network.firstAddresses[name], n.ip+"/")
	return n.active[name] && f["method"] == "static" && hasIt
}

// routesToClients reports whether the responses to clients behind a router leave through the gateway of an interface.
// They do not if the node has the gateway's address itself, or a subnet that contains the clients.
func (n *node) routesToClients(name string) bool {
	gateway, _ := netip.ParseAddr(n.network.byName[name].text("gateway"))
	subnets := slices.Clone(n.sdnDevices.addresses)
	for other := range n.active {
		subnets = append(subnets, n.network.subnetsOf(other)...)
	}
	isDiverted := slices.ContainsFunc(subnets, func(each netip.Prefix) bool { return each.Addr() == gateway || each.Contains(clientAddress) })
	isNear := slices.ContainsFunc(n.network.subnetsOf(name), func(each netip.Prefix) bool { return each.Contains(gateway) })
	return n.active[name] && isNear && !isDiverted
}

// clientAddress is the address from which clients connect to the lab.
var clientAddress = netip.AddrFrom4([4]byte{127, 0, 0, 1})

// subnetsOf returns the IPv4 addresses of an interface, with their prefix lengths.
func (i interfaces) subnetsOf(name string) (subnets []netip.Prefix) {
	for _, text := range []string{i.byName[name].text("address") + "/" + i.byName[name].text("netmask"), i.firstAddresses[name]} {
		if subnet, err := netip.ParsePrefix(text); err == nil {
			subnets = append(subnets, subnet)
		}
	}
	return subnets
}

// RouteClients puts the clients behind a node's gateway. A reload then cuts the node off unless it has a gateway in
// the subnet of that gateway's interface, and no subnet that contains 127.0.0.1.
func (f *Faults) RouteClients(nodeName string) error {
	return f.withNode(nodeName, func(_ *Lab, n *node) error {
		n.isRouted = true
		return nil
	})
}

// repairNetwork does what an administrator would do at the console of a node that is cut off.
func (n *node) repairNetwork() {
	if !n.hasAddress() {
		clear(n.guestVLANs)
		n.sdnDevices = sdnDevices{}
	}
	if !n.hasAddress() && n.previousNetwork.byName != nil {
		n.network = n.previousNetwork
		n.bringUp()
	}
}

// plug connects a guest's network device. For a tag on a bridge that is not VLAN-aware, PVE puts a VLAN device of each
// port into a second bridge, whatever the node has used that VLAN for.
func (l *Lab) plug(g *guest, slot string, nic map[string]string) {
	n := l.nodes[g.node]
	nic = pluggedProps(g, nic)
	at := bridgeVLAN{nic["bridge"], nic["tag"]}
	if bridge := n.network.byName[at.bridge]; at.tag != "" && bridge["type"] == "bridge" && bridge["bridge_vlan_aware"] == nil {
		wasReachable := n.hasAddress()
		at = bridgeVLAN{bridge: nic["bridge"] + "v" + nic["tag"]}
		for _, port := range bridge.list("bridge_ports") {
			n.guestVLANs[port+"."+nic["tag"]] = at.bridge
		}
		if wasReachable && !n.hasAddress() {
			l.dropNode(n.name)
		}
	}
	n.plugs[guestSlot{g.vmid, slot}] = at
}

// SwitchVLAN returns the VLAN of the switch in which a network device of a running guest is, or 0 for the untagged network.
// isConnected is false if no frame of the switch reaches it. Of the VNets, it follows those of VLAN zones.
func (l *Lab) SwitchVLAN(vmid int, slot string) (vlan int, isConnected bool) {
	l.locked(func() {
		g := l.guests[vmid]
		if g == nil || g.run == nil {
			return
		}
		n := l.nodes[g.node]
		at := n.plugs[guestSlot{vmid, slot}]
		at.bridge = cmp.Or(n.sdnDevices.uplinks[at.bridge], at.bridge)
		tags := append(n.tagsInUse(), at.tag)
		for device := range n.guestVLANs {
			_, tag, _ := strings.CutLast(device, ".")
			tags = append(tags, tag)
		}
		if bridge := n.network.byName[at.bridge]; bridge["type"] == "bridge" && bridge["bridge_vlan_aware"] == nil {
			at.tag = "" // The bridge ignores the VLAN of its ports.
		}
		if i := slices.IndexFunc(tags, func(tag string) bool { return slices.Contains(n.receive(tag).bridged, at) }); i >= 0 {
			vlan, isConnected = number(tags[i]), true
		}
	})
	return vlan, isConnected
}
