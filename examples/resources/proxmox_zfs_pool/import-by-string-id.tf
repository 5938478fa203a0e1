import {
  to = proxmox_zfs_pool.tank
  id = "pve1/tank"
}
