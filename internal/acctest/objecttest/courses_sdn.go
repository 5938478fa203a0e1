package objecttest

import (
	"errors"
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/privileges"
)

// ZoneCourse is the course of an SDN zone.
var ZoneCourse = Course{
	Kind: "proxmox_sdn_zone", ID: "lab",
	NotImported: []string{"ipam"}, // An import reads the default.
	Config:      protocol.Object{"name": "lab", "vlan": protocol.Object{"bridge": "vmbr0"}},
	changes:     []protocol.Object{{"mtu": 1496, "nodes": []any{"pve1"}}, {"vlan": protocol.Object{"bridge": "vmbr1"}}},
	drift:       Call{http.MethodPut, "/cluster/sdn/zones/lab", byhand.Params{"mtu": 1400}}, driftAttribute: "mtu",
}

// ControllerCourse is the course of an SDN controller.
var ControllerCourse = Course{
	Kind: "proxmox_sdn_controller", ID: "fabric",
	Config:  protocol.Object{"name": "fabric", "evpn": protocol.Object{"asn": 65000, "peers": []any{"192.0.2.1", "192.0.2.2"}}},
	changes: []protocol.Object{{"evpn": protocol.Object{"asn": 65001, "peers": []any{"192.0.2.1"}}}},
}

// VnetCourse is the course of a VNet.
var VnetCourse = Course{
	Kind: "proxmox_sdn_vnet", ID: "web",
	Before:  []Call{{http.MethodPost, "/cluster/sdn/zones", byhand.Params{"zone": "lab", "type": "vlan", "bridge": "vmbr0"}}},
	Config:  protocol.Object{"name": "web", "zone": "lab", "tag": 20},
	changes: []protocol.Object{{"tag": 21, "alias": "The front"}, {"vlan_aware": true}},
}

// SubnetCourse is the course of a subnet.
var SubnetCourse = Course{
	Kind: "proxmox_sdn_subnet", ID: "web/10.7.0.0/24",
	Before: []Call{
		{http.MethodPost, "/cluster/sdn/zones", byhand.Params{"zone": "front", "type": "simple"}}, {http.MethodPost, "/cluster/sdn/vnets", byhand.Params{"vnet": "web", "zone": "front"}},
	},
	Config: protocol.Object{"vnet": "web", "cidr": "10.7.0.0/24", "gateway": "10.7.0.1", "snat": true, "dhcp_ranges": []any{protocol.Object{"first": "10.7.0.10", "last": "10.7.0.20"}}},
	changes: []protocol.Object{
		{"gateway": "10.7.0.2", "snat": nil}, {"dhcp_ranges": []any{protocol.Object{"first": "10.7.0.10", "last": "10.7.0.20"}, protocol.Object{"first": "10.7.0.50", "last": "10.7.0.60"}}, "dhcp_dns_server": "10.7.0.1"}, {"dhcp_ranges": nil},
	},
	drift: Call{http.MethodPut, "/cluster/sdn/vnets/web/subnets/front-10.7.0.0-24", byhand.Params{"gateway": "10.7.0.9"}}, driftAttribute: "gateway",
}

// FabricsPath is where SDN fabrics are created.
const FabricsPath = "/cluster/sdn/fabrics/fabric"

// FabricCourse is the course of an SDN fabric.
var FabricCourse = Course{
	Kind: "proxmox_sdn_fabric", ID: "mesh", Versions: []string{"9.2", "9.3"},
	Config: protocol.Object{"name": "mesh", "ipv4_prefix": "10.255.0.0/24", "openfabric": protocol.Object{"hello_interval_seconds": 2, "csnp_interval_seconds": 5}},
	changes: []protocol.Object{
		{"ipv4_prefix": "10.255.0.0/23"}, {"openfabric": protocol.Object{}}, {"openfabric": protocol.Object{"hello_interval_seconds": 1}},
	},
	drift: Call{http.MethodPut, FabricsPath + "/mesh", byhand.Params{"protocol": "openfabric", "ip_prefix": "10.254.0.0/24"}}, driftAttribute: "ipv4_prefix",
}

// FabricNodeCourse is the course of a node of an SDN fabric.
var FabricNodeCourse = Course{
	Kind: "proxmox_sdn_fabric_node", ID: "mesh/pve1", Versions: []string{"9.2", "9.3"}, scope: privileges.Scope{"node": {"pve1"}},
	Before: []Call{Creating(FabricsPath, byhand.Params{"id": "mesh", "protocol": "openfabric", "ip_prefix": "10.255.0.0/24"})}, Prepare: PlugFabricCards,
	Config: protocol.Object{"fabric": "mesh", "node": "pve1", "ipv4_address": "10.255.0.1", "interfaces": []any{protocol.Object{"name": "eth1"}}},
	changes: []protocol.Object{
		{"ipv4_address": "10.255.0.2"},
		{"interfaces": []any{protocol.Object{"name": "eth1", "hello_multiplier": 3}, protocol.Object{"name": "eth2", "ipv4_address": "10.254.0.0/31"}}},
		{"interfaces": nil},
	},
	drift: Call{http.MethodPut, "/cluster/sdn/fabrics/node/mesh/pve1", byhand.Params{"protocol": "openfabric", "ip": "10.255.0.9"}}, driftAttribute: "ipv4_address",
}

// PlugFabricCards gives each node the network cards eth1 and eth2.
func PlugFabricCards(t *testing.T, lab *protocol.Lab) {
	t.Helper()
	for _, node := range lab.Nodes() {
		protocol.Must(t, errors.Join(lab.Faults().PlugNIC(node, "eth1"), lab.Faults().PlugNIC(node, "eth2")))
	}
}
