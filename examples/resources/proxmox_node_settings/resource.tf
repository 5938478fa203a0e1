# Example: Set a node's DNS, time zone and hosts

resource "proxmox_node_settings" "pve1" {
  node     = "pve1"
  timezone = "Europe/Berlin"
  dns = {
    servers       = ["192.0.2.1", "192.0.2.2"]
    search_domain = "example.com"
  }
  hosts   = ["192.0.2.10 nas.example.com nas"]
  options = { start_delay_seconds = 30 }
}
