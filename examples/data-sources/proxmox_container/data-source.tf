# Example: Look up a container

# Any container, managed or not. By id, by host name, or by the uid in
# its marker.
data "proxmox_container" "dns" {
  hostname = "dns"
}

output "dns" {
  value = {
    address  = data.proxmox_container.dns.ipv4_address
    features = data.proxmox_container.dns.features
  }
}
