package convert_test

import (
	"strings"
	"testing"
)

func TestFabrics(t *testing.T) {
	t.Parallel()
	data := func(typ, name, body string) string {
		return strings.Replace(block(typ, name, body), "resource", "data", 1)
	}
	got := run(t, tree{"main.tf": requiring("bpg/proxmox") +
		block("@sdn_fabric_openfabric", "mesh", `id = "mesh"; ip_prefix = "10.1.0.0/24"; ip6_prefix = "fd00::/64"; hello_interval = 2; csnp_interval = 5`) +
		block("proxmox_sdn_fabric_openfabric", "plain", `id = "plain"; ip_prefix = "10.3.0.0/24"`) +
		block("proxmox_sdn_fabric_ospf", "spine", `id = "spine"; ip_prefix = "10.2.0.0/24"; area = "0"`) +
		block("@sdn_fabric_node_openfabric", "a", `fabric_id = proxmox_virtual_environment_sdn_fabric_openfabric.mesh.id; node_id = "pve1"; `+
			`ip = "10.1.0.1"; ip6 = "fd00::1"; interface_names = var.links`) +
		block("proxmox_sdn_fabric_node_ospf", "b", `fabric_id = "spine"; node_id = "pve1"; ip = "10.2.0.1"; interface_names = ["eth1"]`) +
		data("proxmox_sdn_fabric_openfabric", "c", `id = "mesh"`) + data("proxmox_sdn_fabric_ospf", "d", `id = "spine"`) +
		data("proxmox_sdn_fabric_node_openfabric", "e", `fabric_id = "mesh"; node_id = var.node`) +
		data("proxmox_sdn_fabric_node_ospf", "f", `fabric_id = "spine"; node_id = "pve1"`) + `output "a" {
  value = [
    proxmox_sdn_fabric_node_ospf.b.id,
    proxmox_sdn_fabric_node_ospf.b.interface_names,
    data.proxmox_sdn_fabric_openfabric.c.hello_interval,
    data.proxmox_sdn_fabric_ospf.d.area,
    data.proxmox_sdn_fabric_node_openfabric.e.ip6,
    data.proxmox_sdn_fabric_node_ospf.f.interface_names,
  ]
}
`}, options(""))
	expect(t, got.files["main.tf"],
		`ipv4_prefix = "10.1.0.0/24"`, `ipv6_prefix = "fd00::/64"`, "hello_interval_seconds = 2", "csnp_interval_seconds = 5", "openfabric = {}", `ospf = { area = "0" }`,
		`fabric = proxmox_sdn_fabric.mesh.name node = "pve1" ipv4_address = "10.1.0.1" ipv6_address = "fd00::1"`, `[for name in var.links : { name = name }]`,
		`"${proxmox_sdn_fabric_node.b.fabric}/${proxmox_sdn_fabric_node.b.node}"`, "for interface in proxmox_sdn_fabric_node.b.interfaces : interface.name",
		`data.proxmox_sdn_fabrics.c.sdn_fabrics["mesh"].openfabric.hello_interval_seconds`, `data.proxmox_sdn_fabrics.d.sdn_fabrics["spine"].ospf.area`,
		`data.proxmox_sdn_fabric_nodes.e.sdn_fabric_nodes["mesh/${var.node}"].ipv6_address`, `data.proxmox_sdn_fabric_nodes.f.sdn_fabric_nodes["spine/pve1"].interfaces`)
	expect(t, got.files["pveconvert.tf"], "from = proxmox_virtual_environment_sdn_fabric_openfabric.mesh to = proxmox_sdn_fabric.mesh",
		"from = proxmox_sdn_fabric_node_ospf.b to = proxmox_sdn_fabric_node.b")
}
