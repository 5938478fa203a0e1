package mapping

import "terraform-provider-proxmox/internal/convert/expr"

const (
	openFabricAttributes = "ip_prefix:ipv4_prefix ip6_prefix:ipv6_prefix hello_interval:openfabric.hello_interval_seconds csnp_interval:openfabric.csnp_interval_seconds"
	ospfAttributes       = "ip_prefix:ipv4_prefix area:ospf.area"
	// listedFabricNode is the entry of a fabric's node in the data source of all.
	listedFabricNode = `$.sdn_fabric_nodes["${$fabric_id}/${$node_id}"]`
)

func fabric(protocol, attributes string) Type {
	return Type{From: "sdn_fabric_" + protocol, To: "proxmox_sdn_fabric", Rows: rows(same("id:name"), each(fixed(protocol, "{}")), same(attributes))}
}

// interfaceNames reads the names from the interfaces of a fabric's node, which are null if it has none.
func interfaceNames(node expr.Form) Read {
	return read("interface_names", `toset(try([for interface in `+node+`.interfaces : interface.name], []))`)
}

func fabricNode(protocol, addresses string) Type {
	return Type{
		From: "sdn_fabric_node_" + protocol, To: "proxmox_sdn_fabric_node",
		Rows:  rows(same("fabric_id:fabric node_id:node "+addresses), each(to("interface_names", "interfaces").as(`[for name in $ : { name = name }]`))),
		Reads: []Read{read("id", `"${$.fabric}/${$.node}"`), interfaceNames("$")},
	}
}

func fabricNodeData(protocol, addresses string) Type {
	all := []Read{read("id", `"${$fabric_id}/${$node_id}"`), read("fabric_id", "$fabric_id"), read("node_id", "$node_id"), interfaceNames(listedFabricNode)}
	for _, row := range same(addresses) {
		all = append(all, read(row.From, expr.Form(listedFabricNode+"."+row.To)))
	}
	return Type{From: "sdn_fabric_node_" + protocol, To: "proxmox_sdn_fabric_nodes", Role: Data, Rows: each(dropped("fabric_id|node_id", namedInReferences)), Reads: all}
}

var bpgFabrics = []Type{
	fabric("openfabric", openFabricAttributes), fabric("ospf", ospfAttributes),
	fabricNode("openfabric", "ip:ipv4_address ip6:ipv6_address"), fabricNode("ospf", "ip:ipv4_address"),
	oneOf("sdn_fabric_openfabric", "sdn_fabrics", "id", openFabricAttributes), oneOf("sdn_fabric_ospf", "sdn_fabrics", "id", ospfAttributes),
	fabricNodeData("openfabric", "ip:ipv4_address ip6:ipv6_address"), fabricNodeData("ospf", "ip:ipv4_address"),
}
