import {
  to = proxmox_volume.data
  identity = {
    volume_id = "local-lvm:vm-20001-disk-0"
  }
}
