package netmodel

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/proxmox"
)

// Path describes how traffic gets from an interface of the node to the switch.
type Path struct {
	// HasCard is set if the path ends at a physical network card that exists in the node, or at an interface of an
	// unknown type.
	HasCard bool
	// VLAN is the traffic's VLAN tag on the cable, or 0 if it is untagged.
	VLAN int
	// Obstacle is a clause for messages that explains why incoming frames do not reach the interface, or "".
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
	// The untagged traffic of a VLAN-aware bridge is its VLAN 1.
	if device := n.deviceFor(name, untagged); device != "" && n.IsVLANAware(name) {
		p.Obstacle = n.takes(device, name, untagged)
	}
	n.descend(&p, name, 0, 0)
	return p
}

const untagged = 1

// GuestPath returns the path of a guest's traffic when PVE connects its network device to a bridge. vlan is 0 for
// untagged traffic.
func (n Network) GuestPath(bridge string, vlan int) Path {
	var p Path
	if vlan == 0 || !n.IsPlainBridge(bridge) {
		n.descend(&p, bridge, vlan, 0)
		if zone := n[bridge][serviceTagsKey]; zone != "" && vlan > 1 {
			p.Obstacle = "SDN zone " + zone + " changes the VLAN protocol of " + bridge + " to 802.1ad"
		}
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

// descend follows the traffic of a VLAN from an interface down to the network cards, and records the result in p.
func (n Network) descend(p *Path, name string, vlan, depth int) {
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

// roleKey is an extra key of the bridges that PVE creates by itself. Its value continues the bridge's name in messages.
const roleKey = "role"

func (n Network) describe(name string) string {
	if role := n[name][roleKey]; role != "" {
		return name + ", " + role
	}
	return name
}

func secondBridge(bridge string, vlan int) string { return bridge + "v" + strconv.Itoa(vlan) }

// isFreeForGuests reports whether PVE can use the VLAN device of a bridge port, such as eno1.10, for the second bridge
// that it builds for a guest's VLAN, such as vmbr0v10. It cannot if the device has another name, or is a port of
// another bridge or bond. An IP address on the device is no obstacle.
func (n Network) isFreeForGuests(bridge, port string, vlan int) bool {
	device := n.deviceFor(port, vlan)
	master := n.masterOf(device)
	hasExpectedName := device == port+"."+strconv.Itoa(vlan)
	isInNoOtherBridge := master == "" || master == secondBridge(bridge, vlan)
	return device == "" || (hasExpectedName && isInNoOtherBridge)
}

// GuestBridges returns the second bridge that PVE creates when it connects a guest with a VLAN to a bridge that is not
// VLAN-aware. It returns nil if PVE creates none.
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
	return Network{name: createdBridge(name, "which Proxmox VE creates for the guests with that VLAN on "+bridge, devices...)}
}

func createdBridge(name, role string, ports ...string) proxmox.Object {
	return proxmox.Object{"iface": name, "type": "bridge", "autostart": "1", "bridge_ports": strings.Join(ports, " "), roleKey: role}
}

// With returns a copy of the network that also has the interfaces in others. If both have an interface, n's is kept.
func (n Network) With(others Network) Network {
	all := Network{}
	maps.Copy(all, others)
	maps.Copy(all, n)
	return all
}

// Blocked is an interface that has an IP address, but whose traffic is blocked on its way to the switch.
type Blocked struct{ Name, Obstacle string }

// BlockedSince returns the interfaces with an IP address that are blocked in n, but were not in the earlier network.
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
