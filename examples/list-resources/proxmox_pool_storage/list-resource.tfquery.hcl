list "proxmox_pool_storage" "all" {
  provider = proxmox
}
