package mapping

import (
	"strings"

	"terraform-provider-proxmox/internal/convert/expr"
)

// PoolStorage is what a pool_membership becomes if it has a storage_id.
var PoolStorage = Type{
	From: "pool_membership", To: "proxmox_pool_storage", ImportID: `"${$pool_id}:${$storage_id}"`,
	Rows: rows(same("pool_id:pool storage_id:storage"), each(dropped("vm_id", "it is null"))),
}

const (
	namedInReferences    = "the data source lists all, and the references name one"
	filteredInReferences = "the data source lists all, and the references filter them"
)

// oneOf maps a data source of one object to the list of all. The argument names the object.
// In the other reads, "§" is the object.
func oneOf(from, list, argument, attributes string, others ...Read) Type {
	all := []Read{read("id", expr.Form("$"+argument))}
	for _, other := range others {
		all = append(all, read(other.From, expr.Form(strings.ReplaceAll(string(other.To), "§", "$."+list+"[$"+argument+"]"))))
	}
	for _, row := range same(attributes) {
		all = append(all, read(row.From, expr.Form("$."+list+"[$"+argument+"]."+row.To)))
	}
	return Type{From: from, To: "proxmox_" + list, Role: Data, Rows: each(dropped(argument, namedInReferences)), Reads: all}
}

func nodeData(from, attributes string) Type {
	return Type{From: from, To: "proxmox_node_settings", Role: Data, Rows: same("node_name:node"), Reads: reads(attributes)}
}

const (
	zoneAttributes = "dns dns_zone ipam mtu nodes reverse_dns "
	vnetAttributes = "alias isolate_ports tag vlan_aware zone"
)

// hexID is the vendor's or the device's half of a PCI id, as bpg spells it.
func hexID(name, half string) Field {
	return Field{Name: name, Form: expr.Form(`"0x${split(":", device.id)[` + half + `]}"`), Common: true}
}

// hasHexPrefix is the condition of a filter on PCI devices.
func hasHexPrefix(value, filter expr.Form) expr.Form {
	return "$filters__" + filter + " == null ? true : startswith(" + value + ", trimprefix(lower($filters__" + filter + `), "0x"))`
}

var bpgObjectData = []Type{
	nodeData("dns", "domain:dns.search_domain servers:dns.servers"), nodeData("time", "time_zone:timezone"), nodeData("node_config", "description:options.description"),
	oneOf("hardware_mapping_pci", "pci_mappings", "name", "name comment map:devices mediated_devices:mediated"),
	oneOf("hardware_mapping_usb", "usb_mappings", "name", "name comment map:devices"),
	oneOf("sdn_vnet", "sdn_vnets", "id", vnetAttributes),
	oneOf("sdn_zone_simple", "sdn_zones", "id", zoneAttributes+"dhcp:simple.dhcp"),
	oneOf("sdn_zone_vlan", "sdn_zones", "id", zoneAttributes+"bridge:vlan.bridge"),
	oneOf("sdn_zone_qinq", "sdn_zones", "id", zoneAttributes+"bridge:qinq.bridge service_vlan:qinq.tag service_vlan_protocol:qinq.protocol"),
	oneOf("sdn_zone_vxlan", "sdn_zones", "id", zoneAttributes+"peers:vxlan.peers"),
	oneOf("sdn_zone_evpn", "sdn_zones", "id", zoneAttributes+
		"controller:evpn.controller vrf_vxlan:evpn.vrf_vxlan exit_nodes:evpn.exit_nodes primary_exit_node:evpn.primary_exit_node",
		read("advertise_subnets", `§.evpn.advertise_subnets == true`),
		read("disable_arp_nd_suppression", `§.evpn.disable_arp_nd_suppression == true`),
		read("exit_nodes_local_routing", `§.evpn.exit_nodes_local_routing == true`),
		read("rt_import", `§.evpn.rt_import == null ? null : join(",", §.evpn.rt_import)`)),
	{From: "sdn_vnets", To: "proxmox_sdn_vnets", Role: Data, Reads: []Read{
		{From: "vnets", To: `for vnet in $.sdn_vnets`, Fields: common(fields("vnet", "id:name "+vnetAttributes))},
	}},
	{From: "sdn_zones", To: "proxmox_sdn_zones", Role: Data, Rows: each(dropped("type", filteredInReferences)), Reads: []Read{{
		From: "zones", To: `for zone in $.sdn_zones`, Where: []expr.Form{`$type == null ? true : zone[$type] != null`}, Fields: common(append(fields("zone", zoneAttributes+"id:name"), Field{
			Name: "type", Form: `one([for type in ["simple", "vlan", "qinq", "vxlan", "evpn"] : type if zone[type] != null])`,
		})),
		Lacks: []string{
			"advertise_subnets", "bridge", "controller", "dhcp", "disable_arp_nd_suppression", "exit_nodes", "exit_nodes_local_routing", "peers", "pending",
			"primary_exit_node", "rt_import", "service_vlan", "service_vlan_protocol", "state", "vrf_vxlan",
		},
	}}},
	{
		From: "hardware_pci", To: "proxmox_pci_devices", Role: Data,
		Rows: rows(same("node_name:node"), each(
			block("filters", "", each(dropped("class|id|vendor_id|device_id", filteredInReferences))),
			manual("pci_class_blacklist", "filter `devices` with a `for` expression"),
		)),
		Reads: []Read{{
			From: "devices", To: `for device in $.devices`, Fields: append(common(append(fields("device", "id:path mdev:mediated vendor_name device_name"),
				Field{Name: "class", Form: `"0x${device.class}"`}, Field{Name: "iommu_group", Form: `coalesce(device.iommu_group, -1)`},
			)), hexID("vendor", "0"), hexID("device", "1")),
			Where: []expr.Form{
				`$filters__id == null ? true : startswith(device.path, $filters__id)`, hasHexPrefix("device.class", "class"),
				hasHexPrefix("device.id", "vendor_id"), hasHexPrefix(`split(":", device.id)[1]`, "device_id"),
			},
			Lacks: []string{"subsystem_device", "subsystem_device_name", "subsystem_vendor", "subsystem_vendor_name"},
		}},
	},
}
