package objecttest

import (
	"net/http"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/privileges"
)

// NetworkPath is the API path of the interfaces of pve1.
const NetworkPath = "/nodes/pve1/network"

var (
	// Reload applies pve1's pending network changes.
	Reload = Call{http.MethodPut, NetworkPath, nil}
	// Port adds a network card to pve1.
	Port = Call{http.MethodPost, NetworkPath, byhand.Params{"iface": "eth1", "type": "eth"}}
	// PendingManualBridge creates an interface manually, without applying it.
	PendingManualBridge = Call{http.MethodPost, NetworkPath, byhand.Params{"iface": "vmbr9", "type": "bridge", "autostart": 1}}
)

// NetworkCourse is the course of a network interface.
var NetworkCourse = Course{
	Kind: "proxmox_network_interface", ID: "pve1/vmbr7", scope: privileges.Scope{"node": {"pve1"}},
	Config: protocol.Object{"node": "pve1", "name": "vmbr7", "comment": "Guests", "bridge": protocol.Object{"vlan_aware": true}},
	changes: []protocol.Object{
		{"comment": "The guests'"},
		{"comment": nil},
		{"ipv4": protocol.Object{"address": "10.9.0.1/24"}},
		{"ipv6": protocol.Object{"address": "2a01:4f8::1/64"}, "mtu": 1400},
		{"bridge": protocol.Object{"vlan_aware": true, "vlans": []any{"10", "20-29"}}},
		{"bridge": protocol.Object{}},
		{"autostart": false},
	},
	drift:         Call{http.MethodPut, NetworkPath + "/vmbr7", byhand.Params{"type": "bridge", "comments": "Mine", "autostart": 1, "bridge_vlan_aware": 1}},
	activateDrift: Reload, driftAttribute: "comment",
}
