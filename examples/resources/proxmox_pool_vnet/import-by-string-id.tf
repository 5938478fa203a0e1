import {
  to = proxmox_pool_vnet.web
  id = "terraform:web"
}
