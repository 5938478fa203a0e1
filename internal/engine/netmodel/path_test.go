package netmodel_test

import (
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/engine/netmodel"
)

func TestGuestPath(t *testing.T) {
	t.Parallel()
	plain := network{"vmbr0": bridge("eth0")}
	aware := network{"vmbr0": {"type": "bridge", "bridge_ports": "eth0", "bridge_vlan_aware": "1", "bridge_vids": "10-20"}}
	started := keys{"type": "vlan", "autostart": "1"}
	const taken = "eth0.10 takes all of VLAN 10 from eth0"
	for name, test := range map[string]struct {
		network network
		// vlan is the guest's tag, and onCable the one that the switch sees.
		vlan, onCable int
		obstacle      string
	}{
		"a listed VLAN":                        {aware, 10, 10, ""},
		"an unlisted VLAN":                     {aware, 30, 30, "the vlans of vmbr0 lack VLAN 30"},
		"no VLAN needs no entry in the list":   {aware, 0, 0, ""},
		"VLAN 1 of a VLAN-aware bridge":        {aware, 1, 0, ""},
		"VLAN 1 of a plain bridge":             {plain, 1, 1, ""},
		"a device for the VLAN":                {aware.With(network{"eth0.10": started}), 10, 10, taken},
		"a device for another VLAN":            {aware.With(network{"eth0.11": started}), 10, 10, ""},
		"an alias takes no untagged traffic":   {aware.With(network{"eth0.10:1": {"type": "alias", "autostart": "1"}}), 0, 0, ""},
		"a device under Open vSwitch":          {network{"vmbr0": {"type": "OVSBridge", "ovs_ports": "eth0"}, "eth0.10": started}, 10, 10, taken},
		"a plain bridge shares the device":     {plain.With(network{"eth0.10": started}), 10, 10, ""},
		"the second bridge exists":             {plain.With(network{"vmbr0v10": bridge("eth0.10")}), 10, 10, ""},
		"another bridge has the device":        {plain.With(network{"vmbr1": bridge("eth0.10")}), 10, 10, taken + " for vmbr1"},
		"a bond below a plain bridge":          {network{"vmbr0": bridge("bond0"), "bond0": bond("eth0")}, 10, 10, ""},
		"a bond whose member loses the VLAN":   {network{"vmbr0": bridge("bond0"), "bond0": bond("eth0"), "eth0.10": started}, 10, 10, taken},
		"the device has another name than PVE": {plain.With(network{"san": {"vlan-raw-device": "eth0", "vlan-id": "10", "autostart": "1"}}), 10, 10, "san takes all of VLAN 10 from eth0"},
	} {
		want := netmodel.Path{HasCard: true, VLAN: test.onCable, Obstacle: test.obstacle}
		if got := test.network.With(cards).GuestPath("vmbr0", test.vlan); got != want {
			t.Errorf("%s: got %+v, want %+v", name, got, want)
		}
	}
}

func TestPathOf(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		network network
		want    netmodel.Path
	}{
		"a port of Open vSwitch": {
			network{"own": {"type": "OVSIntPort", "ovs_bridge": "vmbr0", "ovs_tag": "7"}, "vmbr0": {"type": "OVSBridge", "ovs_ports": "own eth0"}},
			netmodel.Path{HasCard: true, VLAN: 7},
		},
		"a plain bridge ignores a list of VLANs": {
			network{"own": {"vlan-raw-device": "vmbr0", "vlan-id": "7"}, "vmbr0": {"type": "bridge", "bridge_ports": "eth0", "bridge_vids": "10"}},
			netmodel.Path{HasCard: true, VLAN: 7},
		},
		"a bond without members": {network{"own": bridge("bond0"), "bond0": bond("")}, netmodel.Path{}},
	} {
		if got := test.network.With(cards).PathOf("own"); got != test.want {
			t.Errorf("%s: got %+v, want %+v", name, got, test.want)
		}
	}
}

// TestGuestBlocksAnAddress starts a guest on vmbr0, while the node has an address in VLAN 10.
func TestGuestBlocksAnAddress(t *testing.T) {
	t.Parallel()
	const second = "vmbr0v10, which Proxmox VE creates for the guests with that VLAN on vmbr0"
	static := keys{"cidr": "10.0.0.1/24", "autostart": "1"}
	for name, test := range map[string]struct {
		network network
		vlan    int
		want    []netmodel.Blocked
	}{
		"a static address":      {network{"eth0.10": static}, 10, []netmodel.Blocked{{Name: "eth0.10", Obstacle: "eth0.10 is a port of " + second}}},
		"an address from DHCP":  {network{"eth0.10": {"method": "dhcp"}}, 10, []netmodel.Blocked{{Name: "eth0.10", Obstacle: "eth0.10 is a port of " + second}}},
		"another VLAN":          {network{"eth0.10": static}, 11, nil},
		"an earlier obstacle":   {network{"vmbr0.10": static, "eth0.10": {"autostart": "1"}}, 10, nil},
		"a bridge of that name": {network{"eth0.10": static, "vmbr0v10": bridge("")}, 10, nil},
	} {
		n := test.network.With(cards).With(network{"vmbr0": bridge("eth0")})
		if got := n.With(n.GuestBridges("vmbr0", test.vlan)).BlockedSince(n); !slices.Equal(got, test.want) {
			t.Errorf("%s: got %v, want %v", name, got, test.want)
		}
	}
}

func TestNoSecondBridgeIsCreated(t *testing.T) {
	t.Parallel()
	n := network{"vmbr0": bridge("eth0"), "vmbr0v10": bridge(""), "vmbr1": {"type": "OVSBridge", "ovs_ports": "eth1"}}
	for name, got := range map[string]network{
		"without a VLAN": n.GuestBridges("vmbr0", 0), "if it exists": n.GuestBridges("vmbr0", 10), "for Open vSwitch": n.GuestBridges("vmbr1", 10),
	} {
		if got != nil {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
