# Example: Let the users of a pool use a storage

resource "proxmox_pool_storage" "disks" {
  pool    = "terraform"
  storage = "local-lvm"
}
