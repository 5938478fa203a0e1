import {
  to = proxmox_zfs_pool.tank
  identity = {
    node = "pve1"
    name = "tank"
  }
}
