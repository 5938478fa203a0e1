import {
  to = proxmox_firewall.web
  identity = {
    id  = "vm/20007"
    uid = "6f1f3c0a-6c56-4c0f-9c39-0c3d1c2f9a41" # optional; the import fails if the guest has a different uid
  }
}
