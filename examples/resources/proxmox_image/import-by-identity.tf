import {
  to = proxmox_image.talos
  identity = {
    volume_id = "local:iso/talos-1.11-metal-amd64.iso"
    node      = "pve1" # if the storage is not shared
  }
}
