package netmodel_test

import (
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/engine/netmodel"
	"terraform-provider-proxmox/internal/proxmox"
)

type (
	network = netmodel.Network
	keys    = proxmox.Object
)

// cards are two network cards that exist.
var cards = network{"eth0": {"type": "eth", "exists": "1"}, "eth1": {"type": "eth", "exists": "1"}}

func bridge(ports string) keys { return keys{"type": "bridge", "bridge_ports": ports} }

func bond(slaves string) keys { return keys{"type": "bond", "slaves": slaves} }

func TestBelow(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		network network
		want    []string
	}{
		"a VLAN on a bond":       {network{"top": {"vlan-raw-device": "bond0"}, "bond0": bond("eth1 eth0")}, []string{"top", "bond0", "eth0", "eth1"}},
		"two VLANs of one card":  {network{"top": bridge("eth0.5 eth0.6")}, []string{"top", "eth0.5", "eth0.6", "eth0"}},
		"a port of Open vSwitch": {network{"top": {"type": "OVSIntPort", "ovs_bridge": "vmbr1"}, "vmbr1": {"type": "OVSBridge", "ovs_ports": "top eth0"}}, []string{"top", "vmbr1", "eth0"}},
		"a bond that names its bridge": {
			network{"top": {"type": "OVSBridge"}, "bond0": {"type": "OVSBond", "ovs_bridge": "top", "ovs_bonds": "eth0"}}, []string{"top", "bond0", "eth0"},
		},
		"a card that has left its bridge": {network{"top": {"type": "OVSBridge"}, "eth0": {"type": "OVSPort", "ovs_bridge": "top"}}, []string{"top"}},
		"a bridge with a dot in its name": {network{"top": bridge("vmbr1.5"), "vmbr1.5": bridge("eth0")}, []string{"top", "vmbr1.5", "eth0"}},
	} {
		if got := test.network.Below("top"); !slices.Equal(got, test.want) {
			t.Errorf("%s: got %v, want %v", name, got, test.want)
		}
	}
}

// TestPortsMovedSince expects the moves that need a second reload, and no others.
func TestPortsMovedSince(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		before, after network
		want          []string
	}{
		"to another bridge":          {network{"a": bridge("eth0")}, network{"a": bridge(""), "b": bridge("eth0")}, []string{"eth0"}},
		"from a deleted bridge":      {network{"a": bridge("eth0")}, network{"b": bridge("eth0")}, nil},
		"a card that was unused":     {network{"a": bridge("")}, network{"a": bridge("eth0")}, nil},
		"into a bond of its bridge":  {network{"a": bridge("eth0")}, network{"a": bridge("b"), "b": bond("eth0")}, nil},
		"from a bond to that bridge": {network{"a": bridge("b"), "b": bond("eth0 eth1")}, network{"a": bridge("b eth0"), "b": bond("eth1")}, nil},
	} {
		if got := test.after.PortsMovedSince(test.before); !slices.Equal(got, test.want) {
			t.Errorf("%s: got %v, want %v", name, got, test.want)
		}
	}
}

func TestMTU(t *testing.T) {
	t.Parallel()
	n := network{
		"jumbo": {"mtu": "9000"}, "small": {"mtu": "1400"},
		"inherits": {"vlan-raw-device": "jumbo"}, "own": {"vlan-raw-device": "jumbo", "mtu": "4000"},
		"on jumbo": bridge("jumbo"), "on both": bridge("jumbo small"),
		"cycle": bridge("back"), "back": bridge("cycle"),
	}
	for name, want := range map[string]int{"inherits": 9000, "own": 4000, "on jumbo": 1500, "on both": 1400, "cycle": 1500, "unlisted": 1500} {
		if got := n.MTU(name); got != want {
			t.Errorf("%s has the MTU %d, want %d", name, got, want)
		}
	}
}
