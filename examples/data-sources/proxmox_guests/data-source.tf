# Example: Find unmanaged VMs by tag

# The team's unmanaged VMs, with their network devices.
data "proxmox_guests" "team" {
  kind    = "vm"
  tags    = ["team-erp"]
  marked  = false
  details = true
}

output "bridges" {
  value = { for g in data.proxmox_guests.team.guests : g.name => [for nic in g.nics : nic.bridge] }
}

# Example: List the guests of a node

data "proxmox_guests" "node" {
  node = "pve2"
}

# The guests that HA is asked to keep running, whatever their current state.
output "kept_running_by_ha" {
  value = [for g in data.proxmox_guests.node.guests : g.vmid if g.ha_requested == "started"]
}
