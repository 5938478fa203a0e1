package pvelab

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// interfaces represents /etc/network/interfaces: the interfaces in file order, in the form that PVE
// returns them.
type interfaces struct {
	order  []string
	byName map[string]iface
	// generated is set once PVE has written the file.
	generated bool
	// firstAddresses has, by interface, the address of the first of two IPv4 stanzas. PVE reads only the last.
	firstAddresses map[string]string
	// looseLines follow the last stanza after an empty line. PVE keeps them at the end of the file.
	looseLines []string
}

// iface is the properties of one interface.
type iface map[string]any

// clone returns the file as PVE reads it.
func (i interfaces) clone() interfaces {
	out := interfaces{order: slices.Clone(i.order), byName: map[string]iface{}, generated: i.generated, looseLines: i.looseLines}
	for name, f := range i.byName {
		out.byName[name] = maps.Clone(f)
	}
	return out
}

func (i *interfaces) set(name string, f iface) {
	if i.byName[name] == nil {
		i.order = append(i.order, name)
	}
	i.byName[name] = f
}

func (i *interfaces) remove(name string) {
	i.order = slices.DeleteFunc(i.order, func(n string) bool { return n == name })
	delete(i.byName, name)
}

// text returns a property of an interface, or "" if it is not set.
func (f iface) text(key string) string {
	s, _ := f[key].(string)
	return s
}

func (f iface) list(key string) []string { return splitList(f.text(key)) }

// initNetwork gives a node its NIC and a bridge on it.
func (n *node) initNetwork() {
	n.network = interfaces{byName: map[string]iface{}}
	n.network.set("eth0", iface{"type": "eth"})
	n.network.set("vmbr0", iface{
		"type": "bridge", "autostart": 1, "bridge_ports": "eth0", "bridge_stp": "off", "bridge_fd": "0",
		"method": "static", "address": n.ip, "netmask": "24",
	})
	n.active = map[string]bool{"eth0": true, "vmbr0": true}
	n.nics = map[string]bool{}
	n.altNames = map[string]string{}
	n.guestVLANs = map[string]string{}
	n.plugs = map[guestSlot]bridgeVLAN{}
}

// ByDHCP configures a node's interface for DHCP, as if /etc/network/interfaces had been edited
// manually. PVE reports this method but never writes it. The node and the interface must exist.
func (f *Faults) ByDHCP(node, name string) {
	f.lab.locked(func() { f.lab.nodes[node].network.byName[name]["method"] = "dhcp" })
}

// AddSourcedBridge gives a node a bridge from a file below /etc/network/interfaces.d. PVE lists only the interfaces of
// the main file, but connects a guest to any bridge of the kernel.
func (f *Faults) AddSourcedBridge(nodeName, name string) error {
	return f.withNode(nodeName, func(_ *Lab, n *node) error {
		n.sourcedBridges = append(n.sourcedBridges, name)
		return nil
	})
}

// addBridge adds an active bridge without an address, and the network cards that are its ports.
func (n *node) addBridge(name string, cards ...string) {
	for _, card := range cards {
		n.network.set(card, iface{"type": "eth"})
		n.active[card] = true
	}
	n.network.set(name, iface{"type": "bridge", "autostart": 1, "bridge_ports": strings.Join(cards, " "), "bridge_stp": "off", "bridge_fd": "0"})
	n.active[name] = true
}

// configured returns the file as PVE reads it, including pending changes.
func (n *node) configured() interfaces {
	if n.pendingNetwork != nil {
		return *n.pendingNetwork
	}
	return n.network
}

// hasBridge reports whether guests on a node can connect to a bridge.
func (l *Lab) hasBridge(node, name string) bool {
	n := l.nodes[node]
	return n != nil && (n.active[name] && isBridge(n.network.byName[name]["type"]) || slices.Contains(n.sourcedBridges, name) || l.vnetsOn(node)[name] != nil)
}

func isBridge(kind any) bool { return kind == "bridge" || kind == "OVSBridge" }

func (l *Lab) routeNetwork() {
	const all, one = "/nodes/{node}/network", "/nodes/{node}/network/{iface}"
	l.handle("GET", all, networkList)
	l.handle("POST", all, networkCreate)
	l.handle("PUT", all, networkApply)
	l.handle("DELETE", all, networkRevert)
	l.handle("GET", one, networkRead)
	l.handle("PUT", one, networkUpdate)
	l.handle("DELETE", one, networkDelete)
}

// firstPriority is the priority of the first interface after the loopback device.
const firstPriority = 3

// asAPI formats an interface for a response, with the properties that PVE derives.
func (n *node) asAPI(name string) map[string]any {
	file := n.configured()
	f := file.byName[name]
	out := map[string]any{
		"families": []string{"inet"}, "method": "manual", "method6": "manual",
		"priority": slices.Index(file.order, name) + firstPriority,
	}
	maps.Copy(out, f)
	for _, family := range []string{"", "6"} {
		if f["address"+family] != nil {
			out["cidr"+family] = fmt.Sprintf("%s/%s", f["address"+family], f["netmask"+family])
		}
	}
	if f["type"] == "vlan" {
		out["exists"] = nil
	}
	if n.nics[name] || n.hasCard(file, name) && !n.hasVirtualCards {
		out["exists"] = 1
	}
	if own := n.altNames[name]; own != "" {
		out["altnames"] = []string{own} // PVE matches the interfaces that are up only by the kernel's names.
	} else if n.active[name] {
		out["active"] = 1
	}
	return out
}

// seesInterface hides bridges that the caller may not use.
func (c *call) seesInterface(name string, kind any) bool {
	return !isBridge(kind) || c.seesBridge("localnetwork", name)
}

// seesBridge reports whether the caller may use or audit a bridge, or one of its VLANs.
func (c *call) seesBridge(zone, name string) bool {
	bridge := "/sdn/zones/" + zone + "/" + name
	sees := func(path string) bool {
		return strings.HasPrefix(path+"/", bridge+"/") && c.canAny(path, "SDN.Audit", "SDN.Use")
	}
	for _, p := range c.lab.pools {
		if slices.ContainsFunc(p.networks, func(n poolNetwork) bool { return sees(n.aclPath()) }) {
			return true
		}
	}
	return c.auth.id() == rootUser || sees(bridge) || slices.ContainsFunc(c.lab.access.acl, func(e aclEntry) bool { return sees(e.path) })
}

func networkList(c *call) (any, error) {
	n, wanted := c.lab.nodes[c.node], c.params.str("type")
	out := []map[string]any{}
	for _, name := range n.configured().order {
		kind := n.configured().byName[name]["type"]
		bridge := (wanted == "any_bridge" || wanted == "any_local_bridge") && isBridge(kind)
		if wanted != "" && wanted != "include_sdn" && wanted != kind && !bridge || !c.seesInterface(name, kind) {
			continue
		}
		entry := n.asAPI(name)
		entry["iface"] = name
		out = append(out, entry)
	}
	if slices.Contains(words("any_bridge include_sdn vnet"), wanted) {
		out = append(out, c.vnetInterfaces()...)
	}
	if changes := n.diff(); changes != "" {
		return countedList{data: out, changes: changes}, nil
	}
	return out, nil
}

func networkRead(c *call) (any, error) {
	n, name := c.lab.nodes[c.node], c.params.str("iface")
	if n.configured().byName[name] == nil {
		return nil, noInterface
	}
	return n.asAPI(name), nil
}
