package netmodel

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Path is the way of some traffic between the node and the switch.
type Path struct {
	// HasCard is set if it leads to a network card that the node has, or to an interface of an unknown kind.
	HasCard bool
	// VLAN is its tag on the cable, or 0.
	VLAN int
	// Obstacle is a clause on what keeps the frames of a card from arriving, or "".
	Obstacle string
}

// IsOpen reports whether the traffic reaches the switch.
func (p Path) IsOpen() bool { return p.HasCard && p.Obstacle == "" }

// PathOf returns the path of the node's own address on an interface.
func (n Network) PathOf(name string) Path {
	var p Path
	if master := n.masterOf(name); master != "" {
		p.Obstacle = name + " is a port of " + n.describe(master)
	}
	n.descend(&p, name, 0, 0)
	return p
}

// GuestPath returns the path of a guest's VLAN, or of its untagged traffic for 0, when PVE connects its device to a bridge.
func (n Network) GuestPath(bridge string, vlan int) Path {
	var p Path
	if vlan == 0 || !n.IsPlainBridge(bridge) {
		n.descend(&p, bridge, vlan, 0)
		return p
	}
	for _, port := range n.Ports(bridge) {
		if device := n.deviceFor(port, vlan); !n.isFreeForGuests(bridge, port, vlan) {
			p.Obstacle = n.takes(device, port, vlan)
		}
		n.descend(&p, port, vlan, 1)
	}
	return p
}

// descend follows traffic with a tag from an interface down to the cards.
func (n Network) descend(p *Path, name string, vlan, depth int) {
	const untagged = 1
	if n.IsVLANAware(name) && vlan == untagged {
		vlan = 0
	}
	switch parent, id := n.parentOf(name); {
	case depth > deepestStack:
	case parent != "":
		n.descend(p, parent, cmp.Or(id, vlan), depth+1)
	case n.hasPorts(name):
		for _, port := range n.Ports(name) {
			if device := n.deviceFor(port, vlan); device != "" {
				p.Obstacle = n.takes(device, port, vlan)
			}
			if !n.allows(name, vlan) {
				p.Obstacle = fmt.Sprintf("the vlans of %s lack VLAN %d", name, vlan)
			}
			n.descend(p, port, vlan, depth+1)
		}
	case !n.IsAbsentCard(name):
		p.HasCard, p.VLAN = true, vlan
	}
}

func (n Network) allows(bridge string, vlan int) bool {
	list := n[bridge]["bridge_vids"]
	if vlan == 0 || !n.IsVLANAware(bridge) || list == "" {
		return true
	}
	return slices.ContainsFunc(spansIn(list), func(each span) bool { return each.first <= vlan && vlan <= each.last })
}

func (n Network) takes(device, parent string, vlan int) string {
	text := fmt.Sprintf("%s takes all of VLAN %d from %s", device, vlan, parent)
	if master := n.masterOf(device); master != "" {
		text += " for " + n.describe(master)
	}
	return text
}

// guestsKey has the guests' bridge in the second bridge that PVE builds for their VLAN.
const guestsKey = "for-guests-of"

func (n Network) describe(name string) string {
	if bridge := n[name][guestsKey]; bridge != "" {
		return name + ", which Proxmox VE creates for the guests with that VLAN on " + bridge
	}
	return name
}

func secondBridge(bridge string, vlan int) string { return bridge + "v" + strconv.Itoa(vlan) }

// isFreeForGuests reports whether PVE can put a VLAN of a port into its second bridge. An address on the VLAN device does not stop it.
func (n Network) isFreeForGuests(bridge, port string, vlan int) bool {
	device := n.deviceFor(port, vlan)
	master := n.masterOf(device)
	hasExpectedName := device == port+"."+strconv.Itoa(vlan)
	isInNoOtherBridge := master == "" || master == secondBridge(bridge, vlan)
	return device == "" || (hasExpectedName && isInNoOtherBridge)
}

// GuestBridges returns what PVE adds to the network when it connects a guest with a VLAN to a bridge.
func (n Network) GuestBridges(bridge string, vlan int) Network {
	name := secondBridge(bridge, vlan)
	if vlan == 0 || !n.IsPlainBridge(bridge) || n[name] != nil {
		return nil
	}
	var devices []string
	for _, port := range n.Ports(bridge) {
		if n.isFreeForGuests(bridge, port, vlan) {
			devices = append(devices, port+"."+strconv.Itoa(vlan))
		}
	}
	return Network{name: {"iface": name, "type": "bridge", "bridge_ports": strings.Join(devices, " "), guestsKey: bridge}}
}

// With returns the network with those of some other interfaces that it lacks.
func (n Network) With(others Network) Network {
	all := Network{}
	maps.Copy(all, others)
	maps.Copy(all, n)
	return all
}

// Blocked is an interface with an address whose path has an obstacle.
type Blocked struct{ Name, Obstacle string }

// BlockedSince returns the interfaces with an address that have an obstacle which they lacked in an earlier network.
func (n Network) BlockedSince(earlier Network) []Blocked {
	var found []Blocked
	for _, name := range n.names() {
		if !n.hasAddress(name) {
			continue
		}
		wasBlocked := earlier.hasAddress(name) && earlier.PathOf(name).Obstacle != ""
		if obstacle := n.PathOf(name).Obstacle; obstacle != "" && !wasBlocked {
			found = append(found, Blocked{name, obstacle})
		}
	}
	return found
}

func (n Network) hasAddress(name string) bool {
	return n[name]["cidr"]+n[name]["cidr6"] != "" || n[name]["method"] == "dhcp"
}
