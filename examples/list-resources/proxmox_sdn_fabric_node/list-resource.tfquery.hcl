list "proxmox_sdn_fabric_node" "all" {
  provider = proxmox
}
