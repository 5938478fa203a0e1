# Example: Prefer some nodes on Proxmox VE 8

# Before PVE 9. Guests join it: ha = { group = proxmox_ha_group.fast.name }
resource "proxmox_ha_group" "fast" {
  name  = "fast-nodes"
  nodes = { pve1 = 2, pve2 = 1 }
}
