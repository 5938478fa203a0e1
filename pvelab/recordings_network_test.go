package pvelab

import (
	"slices"
	"strconv"
	"strings"
)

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

// sameHunkAs compares the pending changes with those of an exchange, without the times, line numbers and empty lines.
func sameHunkAs(number int) step {
	linesOf := func(diff string) []string {
		lines := strings.Split(diff, "\n")[2:]
		return slices.DeleteFunc(lines, func(line string) bool { return len(line) <= 1 || line[0] == '@' })
	}
	return func(r *replay) {
		var diff string
		r.lab.locked(func() { diff = r.lab.nodes["pve1"].diff() })
		got, want := linesOf(diff), linesOf(r.topic.exchanges[number-1].Body.(map[string]any)["changes"].(string))
		if !slices.Equal(got, want) {
			r.t.Errorf("the pending changes are %q, not %q", got, want)
		}
	}
}

// Unrecorded steps of the topics on a second address and on an absent network card.
func init() {
	floors["9.2"] += 4
	token := asRoot("POST", "/access/users/root@pam/token/realpve", "privsep=0")
	unrecorded["xa"] = map[int][]step{
		1: {token, installedWith("nic0 nic1 nic2 nic3 vmbr0"), func(r *replay) {
			if err := r.lab.Faults().AddSecondAddress("pve1", "vmbr0", "10.9.9.10/24"); err != nil {
				r.t.Fatal(err)
			}
		}},
		3: {sameHunkAs(3)},
	}
	unrecorded["xc"] = map[int][]step{
		1: {token, installedWith("nic0 vmbr0 nic1 eno1 nic2 nic3"), onFirstNode(func(n *node) {
			n.nics["eno1"] = false
			for i, name := range words("nic0 nic1 nic2 nic3") {
				n.network.byName[name]["altnames"] = []string{"enp0s1" + strconv.Itoa(i)}
			}
		})},
	}
}

// installedWith gives the node a file that PVE has written, with network cards and the bridge vmbr0 on nic0.
func installedWith(order string) step {
	return onFirstNode(func(n *node) {
		n.ip, n.hasVirtualCards = "192.168.1.10", false
		n.initNetwork()
		bridge := n.network.byName["vmbr0"]
		bridge["bridge_ports"], bridge["gateway"] = "nic0", "192.168.1.1"
		n.network = interfaces{byName: map[string]iface{}, generated: true}
		for _, name := range words(order) {
			n.network.set(name, iface{"type": "eth"})
		}
		n.network.set("vmbr0", bridge)
		n.active["nic0"] = true
	})
}
