package pvelab

import "slices"

func (l *Lab) routeNodeSDN() {
	const zones = "/nodes/{node}/sdn/zones"
	l.handle("GET", "/nodes/{node}/sdn", func(*call) (any, error) { return subdirs("name", "zones"), nil })
	l.handle("GET", zones, nodeZones)
	l.handle("GET", zones+"/{zone}", func(*call) (any, error) { return subdirs("subdir", "content", "bridges"), nil })
	l.handle("GET", zones+"/{zone}/content", nodeVnets)
}

// runsOn reports whether a zone applies to a node.
func runsOn(zone params, node string) bool {
	return zone != nil && (!zone.has("nodes") || slices.Contains(zone.list("nodes"), node))
}

// vnetsOn returns the applied vnets of a node, by name.
func (l *Lab) vnetsOn(node string) map[string]params {
	out := map[string]params{}
	for id, vnet := range l.runningSDN(vnetsFile).byID {
		if runsOn(l.runningSDN(zonesFile).byID[vnet.str("zone")], node) {
			out[id] = vnet
		}
	}
	return out
}

// zoneOf returns the zone of a guest bridge: the vnet's zone, or the zone of a node's local
// bridges.
func (l *Lab) zoneOf(bridge string) string {
	if vnet := l.runningSDN(vnetsFile).byID[bridge]; vnet != nil {
		return vnet.str("zone")
	}
	return "localnetwork"
}

// vnetInterfaces returns a node's vnets as they appear in its interface list.
func (c *call) vnetInterfaces() []map[string]any {
	out := []map[string]any{}
	vnets := c.lab.vnetsOn(c.node)
	for _, id := range sortedKeys(vnets) {
		zone := vnets[id].str("zone")
		if !c.seesBridge(zone, id) {
			continue
		}
		out = append(out, map[string]any{
			"iface": id, "type": "vnet", "active": "1", "comments": vnets[id]["alias"],
			"vlanaware": boolInt(vnets[id].boolean("vlanaware")), "ipam": boolInt(c.lab.runningSDN(zonesFile).byID[zone].has("ipam")),
		})
	}
	return out
}

// sdnStatus reports whether a node has reloaded its network since the last apply and, if not, PVE's
// message.
func (n *node) sdnStatus() (status string, message any) {
	switch {
	case n.sdnVersion == 0:
		return "pending", "local sdn network configuration is not yet generated, please reload"
	case n.sdnVersion < n.lab.sdn.version:
		return "pending", "local sdn network configuration is too old, please reload"
	default:
		return "available", nil
	}
}

// vnetStatus is [node.sdnStatus] for a vnet, which fails if the node lacks the zone's bridge or cannot tag it.
func (n *node) vnetStatus(vnet params) (status string, message any) {
	status, message = n.sdnStatus()
	zone := n.lab.runningSDN(zonesFile).byID[vnet.str("zone")]
	switch bridge := zone.str("bridge"); {
	case status != "available" || bridge == "":
	case !n.lab.hasBridge(n.name, bridge):
		return "error", "missing " + bridge
	case n.lacksVLANs && zone["type"] == "vlan" && n.network.byName[bridge]["type"] == "bridge" && n.network.byName[bridge]["bridge_vlan_aware"] == nil:
		return "error", "error " + bridge + "v" + vnet.str("tag")
	}
	return status, message
}

// zoneStatus returns the status of a zone's vnets. A zone without any cannot fail.
func (n *node) zoneStatus(zone string) string {
	status, _ := n.sdnStatus()
	for _, vnet := range n.lab.vnetsOn(n.name) {
		if vnet.str("zone") == zone {
			status, _ = n.vnetStatus(vnet)
		}
	}
	return status
}

func nodeZones(c *call) (any, error) {
	out := []map[string]any{}
	zones := c.lab.runningSDN(zonesFile)
	for _, id := range zones.order {
		if runsOn(zones.byID[id], c.node) && c.canAny("/sdn/zones/"+id, sdnPrivileges...) {
			out = append(out, map[string]any{"zone": id, "status": c.lab.nodes[c.node].zoneStatus(id)})
		}
	}
	return out, nil
}

func nodeVnets(c *call) (any, error) {
	out := []map[string]any{}
	vnets := c.lab.vnetsOn(c.node)
	for _, id := range sortedKeys(vnets) {
		if vnets[id].str("zone") == c.params.str("zone") {
			status, message := c.lab.nodes[c.node].vnetStatus(vnets[id])
			out = append(out, map[string]any{"vnet": id, "status": status, "statusmsg": message})
		}
	}
	return out, nil
}
