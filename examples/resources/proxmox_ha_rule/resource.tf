# Example: Keep guests on certain nodes

# The databases run on the fast nodes.
resource "proxmox_ha_rule" "fast" {
  name   = "databases-on-fast-nodes"
  guests = [20000, 20001]
  nodes  = { pve1 = 1, pve2 = 1 }
}

# Example: Keep guests on separate nodes

resource "proxmox_ha_rule" "apart" {
  name     = "databases-apart"
  guests   = [20000, 20001]
  affinity = "negative"
}
