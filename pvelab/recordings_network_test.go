package pvelab

import "strings"

// Unrecorded steps of the topics on reloads of the network and on the status of the SDN.
func init() {
	floors["9.2"] += 20
	const network, zones, vnets = "/nodes/pve1/network", "/cluster/sdn/zones", "/cluster/sdn/vnets"
	token, applySDN := asRoot("POST", "/access/users/root@pam/token/realpve", "privsep=0"), asRoot("PUT", "/cluster/sdn", "")
	unrecorded["xn"] = map[int][]step{
		1: {token, onFirstNode(func(n *node) {
			n.ip = "10.254.0.11"
			n.initNetwork()
			n.network.byName["vmbr0"]["gateway"] = "10.254.0.254"
			for _, name := range words("eth0 eth1 eth2 eth3") {
				n.plugNIC(name)
			}
		})},
		2: {
			asRoot("POST", network, "iface=vmbr5&type=bridge&autostart=1&bridge_ports=eth1&comments=Büro – x"), asRoot("PUT", network, ""),
			onFirstNode(func(n *node) { n.active["eth2"] = true }),
		},
		4: {sameHunkAs(3)},
		5: {
			asRoot("DELETE", network, ""),
			onFirstNode(func(n *node) { n.plugNIC("eth9"); n.nics["eth9"] = false }),
			asRoot("POST", network, "iface=vmbr8&type=bridge&autostart=1&bridge_ports=eth9"),
		},
	}
	unrecorded["xs"] = map[int][]step{
		1: {token, asRoot("POST", zones, "zone=nat&type=simple"), asRoot("POST", vnets, "vnet=web0&zone=nat"), asRoot("POST", vnets, "vnet=web1&zone=nat")},
		3: {applySDN},
		5: {
			onFirstNode(func(n *node) { n.addBridge("vmbr5"); n.lacksVLANs = true }), asRoot("DELETE", zones+"/other", ""),
			asRoot("POST", zones, "zone=vl&type=vlan&bridge=vmbr5"), asRoot("POST", vnets, "vnet=webvl&zone=vl&tag=20"), applySDN,
		},
		7: {
			asRoot("DELETE", vnets+"/web0", ""), asRoot("DELETE", vnets+"/web1", ""), asRoot("DELETE", vnets+"/webvl", ""),
			asRoot("DELETE", zones+"/nat", ""), asRoot("DELETE", zones+"/vl", ""), applySDN,
		},
	}
}

func onFirstNode(edit func(*node)) step {
	return func(r *replay) { r.lab.locked(func() { edit(r.lab.nodes["pve1"]) }) }
}

// sameHunkAs compares the pending changes with those of an exchange, without the times and line numbers.
func sameHunkAs(number int) step {
	return func(r *replay) {
		var diff string
		r.lab.locked(func() { diff = r.lab.nodes["pve1"].diff() })
		_, got, _ := strings.Cut(diff, " @@\n")
		_, want, _ := strings.Cut(r.topic.exchanges[number-1].Body.(map[string]any)["changes"].(string), " @@\n")
		if got != want {
			r.t.Errorf("the pending changes are %q, not %q", got, want)
		}
	}
}
