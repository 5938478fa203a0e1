# Example: List the VNets with their zones

data "proxmox_sdn_vnets" "all" {}

output "vnets" {
  value = { for name, vnet in data.proxmox_sdn_vnets.all.sdn_vnets : name => vnet.zone }
}
