# Example: List the gateways of the subnets

data "proxmox_sdn_subnets" "all" {}

output "gateways" {
  value = { for id, subnet in data.proxmox_sdn_subnets.all.sdn_subnets : id => subnet.gateway }
}
