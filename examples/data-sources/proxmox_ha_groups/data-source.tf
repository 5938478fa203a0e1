# Example: List the nodes of each HA group

data "proxmox_ha_groups" "all" {}

output "ha_nodes" {
  value = { for name, group in data.proxmox_ha_groups.all.ha_groups : name => keys(group.nodes) }
}
