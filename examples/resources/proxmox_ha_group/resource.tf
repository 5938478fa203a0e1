# Example: Prefer some nodes on Proxmox VE 8

# On Proxmox VE 9, use proxmox_ha_rule instead.
# A guest joins the group with ha = { group = proxmox_ha_group.fast.name }
resource "proxmox_ha_group" "fast" {
  name  = "fast-nodes"
  nodes = { pve1 = 2, pve2 = 1 }
}
