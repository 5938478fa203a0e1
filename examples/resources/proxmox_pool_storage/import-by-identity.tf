import {
  to = proxmox_pool_storage.disks
  identity = {
    pool    = "terraform"
    storage = "local-lvm"
  }
}
