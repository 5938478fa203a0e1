# Example: Read a node's DNS servers

data "proxmox_node_settings" "pve1" {
  node = "pve1"
}

output "dns_servers" {
  value = data.proxmox_node_settings.pve1.dns.servers
}
