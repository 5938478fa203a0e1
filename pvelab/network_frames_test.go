package pvelab

import (
	"errors"
	"net/url"
	"strings"
	"testing"
)

// TestNodeIsCutOff has the steps that cut off a node with a real kernel, and their harmless neighbors.
func TestNodeIsCutOff(t *testing.T) {
	t.Parallel()
	const (
		address = "cidr=10.99.0.1/24&gateway=10.99.0.254"
		plain   = "PUT /vmbr0 type=bridge&delete=cidr,gateway"
		aware   = plain + "&bridge_vlan_aware=1"
		vlan    = "POST  iface=vmbr0.10&type=vlan&autostart=1&" + address
		zone    = "POST /cluster/sdn/zones zone=lan&bridge=vmbr0&type="
		simple  = "POST /cluster/sdn/zones zone=lan&type=simple"
		vnet    = "POST /cluster/sdn/vnets vnet=web&zone=lan"
		subnet  = "POST /cluster/sdn/vnets/web/subnets type=subnet&subnet="
	)
	for name, each := range map[string]struct {
		writes        []string
		secondAddress string
		guestVLAN     string
		isCutOff      bool
	}{
		"the address on a VLAN":       {writes: []string{aware, vlan}, guestVLAN: "10"},
		"a VLAN outside the list":     {writes: []string{aware + "&bridge_vids=20-29", vlan}, isCutOff: true},
		"a device in another VLAN":    {writes: []string{aware, vlan, "POST  iface=eth0.20&type=vlan&autostart=1"}},
		"a device in the node's VLAN": {writes: []string{aware, vlan, "POST  iface=eth0.10&type=vlan&autostart=1"}, isCutOff: true},
		"a port in the node's VLAN":   {writes: []string{aware, vlan, "POST  iface=vmbr2&type=bridge&autostart=1&bridge_ports=eth0.10"}, isCutOff: true},
		"a guest in another VLAN":     {writes: []string{plain, vlan}, guestVLAN: "20"},
		"a guest in the node's VLAN":  {writes: []string{plain, vlan}, guestVLAN: "10", isCutOff: true},
		"an absent card":              {writes: []string{"PUT /vmbr0 type=bridge&bridge_ports=eno1&" + address}, isCutOff: true},
		"a gateway outside":           {writes: []string{"PUT /vmbr0 type=bridge&cidr=10.99.0.1/24&gateway=10.98.0.254"}, isCutOff: true},
		"a VNet in another VLAN":      {writes: []string{aware, vlan, zone + "vlan", vnet + "&tag=20"}},
		"a VNet in the node's VLAN":   {writes: []string{aware, vlan, zone + "vlan", vnet + "&tag=10"}, isCutOff: true},
		"that VNet on a plain bridge": {writes: []string{plain, vlan, zone + "vlan", vnet + "&tag=10"}, isCutOff: true},
		"QinQ in the node's VLAN":     {writes: []string{aware, vlan, zone + "qinq&tag=10", vnet}, isCutOff: true},
		"a VNet in VLAN 1":            {writes: []string{"PUT /vmbr0 type=bridge&bridge_vlan_aware=1&" + address, zone + "vlan", vnet + "&tag=1"}, isCutOff: true},
		"QinQ with 802.1ad":           {writes: []string{aware, vlan, zone + "qinq&tag=20&vlan-protocol=802.1ad", vnet}},
		"a subnet of its own":         {writes: []string{simple, vnet, subnet + "10.7.0.0/24&gateway=10.7.0.1"}},
		"a subnet with the gateway":   {writes: []string{simple, vnet, subnet + "10.99.0.0/24&gateway=10.99.0.254"}, isCutOff: true},
		"a prefix with the clients":   {writes: []string{"POST  iface=vmbr9&type=bridge&autostart=1&cidr=127.7.0.1/8"}, isCutOff: true},
		"a second address":            {secondAddress: "10.9.9.10/24"},
		"a write with that address":   {secondAddress: "10.9.9.10/24", writes: []string{"POST  iface=vmbr9&type=bridge"}, isCutOff: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := seeded(t, Options{})
			n, faults := l.nodes["pve1"], l.Faults()
			l.locked(func() { n.network.byName["vmbr0"]["gateway"] = "10.99.0.254" })
			err := errors.Join(faults.RouteClients("pve1"), faults.PlugNIC("pve1", "eno1"), faults.UnplugNIC("pve1", "eno1"))
			if each.secondAddress != "" {
				err = errors.Join(err, faults.AddSecondAddress("pve1", "vmbr0", each.secondAddress))
			}
			if err = errors.Join(err, writeInterfaces(l, each.writes...)); err != nil {
				t.Fatal(err)
			}
			l.locked(func() {
				n.takePending()
				l.commitSDN()
				n.reload(n.network)
				l.plug(&guest{node: "pve1", kind: kindQemu}, "net0", map[string]string{"bridge": "vmbr0", "tag": each.guestVLAN})
			})
			if l.responds("pve1") == each.isCutOff {
				t.Errorf("want the node cut off: %t", each.isCutOff)
			}
			err = faults.NodeOnline("pve1")
			l.locked(func() {
				if err != nil || !n.hasAddress() {
					t.Errorf("the node is not repaired: %v", err)
				}
			})
		})
	}
}

// writeInterfaces sends writes to pve1. Each is a method, a path below its network or /cluster, and a form.
func writeInterfaces(l *Lab, writes ...string) error {
	for _, write := range writes {
		parts := strings.Split(write, " ")
		form, _ := url.ParseQuery(parts[2])
		params := map[string]string{}
		for key := range form {
			params[key] = form.Get(key)
		}
		if !strings.HasPrefix(parts[1], "/cluster") {
			parts[1] = "/nodes/pve1/network" + parts[1]
		}
		if _, err := l.Do(parts[0], parts[1], params); err != nil {
			return err
		}
	}
	return nil
}
