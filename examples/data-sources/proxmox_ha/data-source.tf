# Example: Find guests with HA errors

data "proxmox_ha" "this" {}

# Guests in HA's error state, or waiting to be recovered.
output "guests_in_error" {
  value = [for guest in data.proxmox_ha.this.guests : guest.vmid if contains(["error", "recovery", "fence"], guest.state)]
}
