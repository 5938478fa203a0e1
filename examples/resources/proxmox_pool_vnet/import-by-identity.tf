import {
  to = proxmox_pool_vnet.web
  identity = {
    pool = "terraform"
    vnet = "web"
  }
}
