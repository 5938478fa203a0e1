package proxmox

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
)

func TestAssignAddresses(t *testing.T) {
	t.Parallel()
	const internal = "lo 00 127.0.0.1/8, docker0 d0 172.17.0.1/16, br-3f9c0a1b2d4e d1 172.18.0.1/16, cni0 d2 10.244.0.1/24, cbr0 d3 10.245.0.1/24, " +
		"flannel.1 d4 10.244.0.0/32, kube-ipvs0 d5 10.96.0.1/32 10.0.0.5/32, cilium_host d6 10.1.0.9/32, virbr0 d7 192.168.122.1/24, lxdbr0 d8 10.9.0.1/24, "
	type devices = []NetworkDevice
	static, leased := NetworkDevice{MAC: "AA", Static: []netip.Addr{netip.MustParseAddr("10.0.0.5")}}, NetworkDevice{MAC: "BB", Leases: true}
	for name, test := range map[string]struct {
		devices        devices
		reported, want string
	}{
		"a static address under any name":   {devices{static}, "eth0 aa fe80::1/64, uplink 01 10.0.0.5/24 2001:db8::5/64", "[[10.0.0.5 2001:db8::5]]"},
		"a static address that is pending":  {devices{static}, "eth0 aa, br0 01 10.0.0.4/24", "[[10.0.0.4]]"},
		"a lease on a bridge":               {devices{leased}, "eth0 bb, vmbr1 02 10.8.0.1/24, vmbr0 01 10.0.0.6/24", "[[10.0.0.6]]"},
		"a bond gives its ports its MAC":    {devices{{MAC: "AA"}, {MAC: "BB"}}, "eth0 01, eth1 01, bond0 01 fe80::1/64, bond0.7 01 10.0.0.6/24", "[[10.0.0.6] []]"},
		"a bridge for each device":          {devices{leased, static}, "eth0 bb, eth1 aa, br0 01 10.0.0.5/24, br1 02 10.0.1.6/24", "[[10.0.1.6] [10.0.0.5]]"},
		"only internal interfaces":          {devices{static, leased}, "eth0 aa, eth1 bb", "[[] []]"},
		"a device that waits for its lease": {devices{leased}, "eth0 bb fe80::1/64, br0 01 10.8.0.1/24", "[[]]"},
		"an unused device and a NAT bridge": {devices{{MAC: "BB"}, static}, "eth0 bb, eth1 aa 10.0.0.5/24, br0 01 10.8.0.1/24", "[[] [10.0.0.5]]"},
	} {
		var reported []AgentInterface
		for text := range strings.SplitSeq(internal+test.reported, ",") {
			fields := strings.Fields(text)
			each := AgentInterface{Name: fields[0], MAC: fields[1]}
			for _, prefix := range fields[2:] {
				each.IPs = append(each.IPs, netip.MustParsePrefix(prefix))
			}
			reported = append(reported, each)
		}
		var got [][]netip.Addr
		for _, each := range AssignAddresses(test.devices, reported) {
			got = append(got, ReachableAddresses(each.IPs, nil))
		}
		if fmt.Sprint(got) != test.want {
			t.Errorf("%s: the addresses are %v, want %s", name, got, test.want)
		}
	}
}
