output "static_ipv4" {
  value = provider::proxmox::vm_ip("10.0.0.5/24", "10.0.0.1") # { address = "10.0.0.5/24", gateway = "10.0.0.1" }
}

output "dynamic_ipv4" {
  value = provider::proxmox::vm_ip("dhcp", "10.0.0.1") # { method = "dhcp" }
}
