# Example: List the addresses of the nodes in a fabric

data "proxmox_sdn_fabric_nodes" "all" {}

output "mesh_addresses" {
  value = { for member in data.proxmox_sdn_fabric_nodes.all.sdn_fabric_nodes : member.node => member.ipv4_address if member.fabric == "mesh" }
}
