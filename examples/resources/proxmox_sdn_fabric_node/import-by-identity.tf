import {
  to = proxmox_sdn_fabric_node.pve1
  identity = {
    fabric = "mesh"
    node   = "pve1"
  }
}
