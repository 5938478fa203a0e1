list "proxmox_zfs_pool" "all" {
  provider = proxmox
}
