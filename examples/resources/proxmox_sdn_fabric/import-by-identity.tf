import {
  to = proxmox_sdn_fabric.underlay
  identity = {
    name = "underlay"
  }
}
