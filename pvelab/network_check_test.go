package pvelab

import (
	"strings"
	"testing"
)

// TestEachNetworkWriteIsValidated sends writes to a node whose vmbr0 has eth0 and the gateway. Only the last may fail.
func TestEachNetworkWriteIsValidated(t *testing.T) {
	t.Parallel()
	const (
		release = "PUT /vmbr0 type=bridge&delete=bridge_ports"
		bond    = "POST  iface=bond0&type=bond&slaves=eth0"
		attach  = "PUT /vmbr0 type=bridge&bridge_ports=bond0"
		vlan    = "POST  iface=vmbr0.10&type=vlan&cidr=10.1.0.1/24&gateway=10.1.0.254"
		ovs     = "POST  iface=vmbr8&type=OVSBridge"
	)
	for name, each := range map[string]struct {
		writes []string
		want   string
	}{
		"a port into a bond":          {[]string{release, bond, attach}, ""},
		"a bond before the release":   {[]string{bond}, "eth0 is already used on interface 'vmbr0'"},
		"a port before its bond":      {[]string{release, attach}, "unable to find bridge port 'bond0'"},
		"a bond before its bridge":    {[]string{release, bond, attach, "DELETE /bond0 "}, "unable to find bridge port 'bond0'"},
		"a gateway to a VLAN":         {[]string{"PUT /vmbr0 type=bridge&delete=cidr,gateway", vlan}, ""},
		"a second gateway":            {[]string{vlan}, "Default gateway already exists on interface 'vmbr0'"},
		"a primary that is no member": {[]string{"POST  iface=bond0&type=bond&slaves=eth1&bond-primary=eth0"}, "bond-primary interface is not a slave"},
		"a VLAN without an id":        {[]string{"POST  iface=servers&type=vlan&vlan-raw-device=eth1"}, "missing vlan-id option"},
		"a VLAN on an OVS bridge":     {[]string{ovs, "POST  iface=vmbr8.5&type=vlan"}, "wrong interface type on parent 'vmbr8'"},
		"an OVS bond of nothing":      {[]string{ovs, "POST  iface=bond0&type=OVSBond&ovs_bridge=vmbr8&ovs_bonds=eth7"}, "wrong interface type on slave 'eth7'"},
		"a large MTU on a VLAN port":  {[]string{"POST  iface=vmbr5&type=bridge&bridge_ports=eth1.5&mtu=9000"}, "'eth1.5' - mtu 1500 is lower than 'vmbr5'"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := seeded(t, Options{})
			l.locked(func() {
				l.nodes["pve1"].plugNIC("eth1")
				l.nodes["pve1"].network.byName["vmbr0"]["gateway"] = "10.1.0.254"
			})
			for i, write := range each.writes {
				err := writeInterfaces(l, write)
				mustFail := i == len(each.writes)-1 && each.want != ""
				if (err != nil) != mustFail || mustFail && !strings.Contains(err.Error(), each.want) {
					t.Fatalf("%s: got %v, want only the last write to fail, with %q", write, err, each.want)
				}
			}
		})
	}
}
