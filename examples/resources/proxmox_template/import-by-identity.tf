import {
  to = proxmox_template.debian
  identity = {
    vmid = 9000
    uid  = "6f1f3c0a-6c56-4c0f-9c39-0c3d1c2f9a41" # optional; the import fails if the template has a different uid
  }
}
