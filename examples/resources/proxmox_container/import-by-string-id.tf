import {
  to = proxmox_container.db
  id = "20007" # or "pve1/20007", the uid, or "adopt:20007" for an unmanaged container (no ownership marker)
}

# Omitted settings keep their values: this is enough for a first plan.
resource "proxmox_container" "db" {
  hostname = "db-1"
}
