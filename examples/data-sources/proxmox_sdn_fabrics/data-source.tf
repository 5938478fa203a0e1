# Example: List the fabrics with their IPv4 networks

data "proxmox_sdn_fabrics" "all" {}

output "fabrics" {
  value = { for name, fabric in data.proxmox_sdn_fabrics.all.sdn_fabrics : name => fabric.ipv4_prefix }
}
