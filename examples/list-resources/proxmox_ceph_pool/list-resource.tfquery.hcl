list "proxmox_ceph_pool" "all" {
  provider = proxmox
}
