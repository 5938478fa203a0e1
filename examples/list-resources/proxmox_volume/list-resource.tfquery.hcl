# terraform query -generate-config-out=found.tf
list "proxmox_volume" "on_ceph" {
  provider         = proxmox
  include_resource = true

  config {
    storage = "ceph"
  }
}
