# Example: List the VLAN zones with their bridges

data "proxmox_sdn_zones" "all" {}

output "vlan_zones" {
  value = { for name, zone in data.proxmox_sdn_zones.all.sdn_zones : name => zone.vlan.bridge if zone.vlan != null }
}
