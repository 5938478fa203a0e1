import {
  to = proxmox_sdn_fabric_node.pve1
  id = "mesh/pve1"
}
