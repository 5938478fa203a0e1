output "container_ipv4" {
  value = provider::proxmox::container_ip("10.0.0.5/24", "10.0.0.1") # { address = "10.0.0.5/24", gateway = "10.0.0.1" }
}

output "container_ipv6" {
  value = provider::proxmox::container_ip("manual", null) # { method = "manual" }
}
