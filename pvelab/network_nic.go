package pvelab

import (
	"fmt"
	"slices"
	"strings"
)

// PlugNIC gives a node a physical network card, with a stanza in /etc/network/interfaces.
func (f *Faults) PlugNIC(nodeName, name string) error {
	return f.withNode(nodeName, func(_ *Lab, n *node) error {
		n.plugNIC(name)
		return nil
	})
}

// PlugNICByAltName is [Faults.PlugNIC] for a card whose stanza has an alternative name, and not the kernel's.
func (f *Faults) PlugNICByAltName(nodeName, name, altName string) error {
	return f.withNode(nodeName, func(_ *Lab, n *node) error {
		n.plugNIC(altName)
		n.altNames[altName] = name
		return nil
	})
}

func (n *node) plugNIC(name string) {
	if n.network.byName[name] == nil {
		n.network.set(name, iface{"type": "eth"})
	}
	n.nics[name] = true
}

// UnplugNIC removes a node's network card. Its stanza stays, so each reload fails while a bridge names it.
func (f *Faults) UnplugNIC(nodeName, name string) error {
	return f.withNode(nodeName, func(_ *Lab, n *node) error {
		n.nics[name] = false
		delete(n.active, name)
		return nil
	})
}

// hasCard reports whether an interface of a file is a network card that the node has.
func (n *node) hasCard(file interfaces, name string) bool {
	isPlugged, isKnown := n.nics[name]
	kind := file.byName[name]["type"]
	return isPlugged || !isKnown && (kind == "eth" || kind == "OVSPort")
}

// AddInterfaceLines adds lines that the API cannot write, such as "post-up true", to an interface's stanza.
func (f *Faults) AddInterfaceLines(nodeName, name string, lines ...string) error {
	return f.addLines(nodeName, name, "options", lines)
}

// AddIPv6Lines is [Faults.AddInterfaceLines] for the stanza of the interface's IPv6 address.
func (f *Faults) AddIPv6Lines(nodeName, name string, lines ...string) error {
	return f.addLines(nodeName, name, "options6", lines)
}

// RemoveInterfaceLines removes the lines that [Faults.AddInterfaceLines] and [Faults.AddIPv6Lines] have added.
func (f *Faults) RemoveInterfaceLines(nodeName, name string) error {
	return f.withNode(nodeName, func(_ *Lab, n *node) error {
		delete(n.network.byName[name], "options")
		delete(n.network.byName[name], "options6")
		return nil
	})
}

func (f *Faults) addLines(nodeName, name, key string, lines []string) error {
	return f.withNode(nodeName, func(_ *Lab, n *node) error {
		stanza := n.network.byName[name]
		if stanza == nil {
			return fmt.Errorf("node %q has no interface %q", nodeName, name)
		}
		earlier, _ := stanza[key].([]string)
		stanza[key] = slices.Concat(earlier, lines)
		return nil
	})
}

// AddLooseLines adds lines after the empty line that follows the last interface. They belong to whichever interface is last.
func (f *Faults) AddLooseLines(nodeName string, lines ...string) error {
	return f.withNode(nodeName, func(_ *Lab, n *node) error {
		n.network.looseLines = slices.Concat(n.network.looseLines, lines)
		return nil
	})
}

// AddSecondAddress gives an interface another IPv4 address, in a stanza of its own. PVE lists only that one, and its
// next write of the file loses the first.
func (f *Faults) AddSecondAddress(nodeName, name, cidr string) error {
	return f.withNode(nodeName, func(_ *Lab, n *node) error {
		stanza := n.network.byName[name]
		address, netmask, hasMask := strings.Cut(cidr, "/")
		if stanza.text("address") == "" || !hasMask || n.network.firstAddresses[name] != "" {
			return fmt.Errorf("interface %q of node %q needs exactly one IPv4 address, and %q a prefix length", name, nodeName, cidr)
		}
		if n.network.firstAddresses == nil {
			n.network.firstAddresses = map[string]string{}
		}
		n.network.firstAddresses[name] = stanza.text("address") + "/" + stanza.text("netmask")
		stanza["address"], stanza["netmask"] = address, netmask
		families, _ := stanza["families"].([]string)
		stanza["families"] = append([]string{"inet", "inet"}, families[min(1, len(families)):]...)
		return nil
	})
}

// RemoveVLANSupport simulates a kernel that cannot create VLAN devices. The VNets of a VLAN zone then fail
// on a bridge that is not VLAN-aware.
func (f *Faults) RemoveVLANSupport(nodeName string) error {
	return f.withNode(nodeName, func(_ *Lab, n *node) error {
		n.lacksVLANs = true
		return nil
	})
}

// attachPorts brings up the network cards of the active bridges, and returns a log line for each that is gone.
func (n *node) attachPorts() (failures []string) {
	for _, name := range n.network.order {
		for _, port := range n.network.byName[name].list("bridge_ports") {
			switch isPlugged, isKnown := n.nics[port]; {
			case !n.active[name] || !isKnown:
			case isPlugged:
				n.active[port] = true
			default:
				failures = append(failures, fmt.Sprintf("%[1]s : error: %[1]s: bridge port %s does not exist ", name, port))
			}
		}
	}
	return failures
}
