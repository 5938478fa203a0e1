# Example: List the AS numbers of the EVPN controllers

data "proxmox_sdn_controllers" "all" {}

output "evpn_asns" {
  value = { for name, controller in data.proxmox_sdn_controllers.all.sdn_controllers : name => controller.evpn.asn if controller.evpn != null }
}
