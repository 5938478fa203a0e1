# Example: Look up a container

# Finds any container, managed or not, by vmid, hostname or uid (the id in the
# ownership marker in a managed guest's notes).
data "proxmox_container" "dns" {
  hostname = "dns"
}

output "dns" {
  value = {
    address  = data.proxmox_container.dns.ipv4_address
    features = data.proxmox_container.dns.features
  }
}
