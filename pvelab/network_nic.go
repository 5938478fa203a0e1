package pvelab

import (
	"fmt"
	"slices"
)

// PlugNIC gives a node a physical network card, with a stanza in /etc/network/interfaces.
func (f *Faults) PlugNIC(nodeName, name string) error {
	return f.withNode(nodeName, func(_ *Lab, n *node) error {
		n.plugNIC(name)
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

// AddInterfaceLines adds lines that the API cannot write, such as "post-up true", to an interface's stanza.
func (f *Faults) AddInterfaceLines(nodeName, name string, lines ...string) error {
	return f.withNode(nodeName, func(_ *Lab, n *node) error {
		stanza := n.network.byName[name]
		if stanza == nil {
			return fmt.Errorf("node %q has no interface %q", nodeName, name)
		}
		earlier, _ := stanza["options"].([]string)
		stanza["options"] = slices.Concat(earlier, lines)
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
