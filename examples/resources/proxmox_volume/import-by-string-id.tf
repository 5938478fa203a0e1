import {
  to = proxmox_volume.data
  id = "local-lvm:vm-20001-disk-0"
}

resource "proxmox_volume" "data" {
  name     = "db-data"
  storage  = "local-lvm"
  size_gib = 100
}
