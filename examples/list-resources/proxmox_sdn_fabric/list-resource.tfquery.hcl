list "proxmox_sdn_fabric" "all" {
  provider = proxmox
}
