list "proxmox_pool_vnet" "all" {
  provider = proxmox
}
