variable "vlan_tag" {
  type    = number
  default = -1
}

output "vlan" {
  value = provider::proxmox::nullif(var.vlan_tag, 0, -1) # null
}
