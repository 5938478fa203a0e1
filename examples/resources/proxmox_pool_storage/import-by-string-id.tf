import {
  to = proxmox_pool_storage.disks
  id = "terraform:local-lvm"
}
