import {
  to = proxmox_sdn_fabric.underlay
  id = "underlay"
}
