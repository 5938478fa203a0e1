variable "backup" {
  type    = string
  default = ""
}

resource "proxmox_container" "db" {
  hostname     = "db"
  vmid         = 20000
  template     = "local:vztmpl/debian-13-standard_13.1-2_amd64.tar.zst"
  restore_from = var.backup == "" ? null : var.backup
  root_volume  = { storage = "local-zfs", size_gib = 1 }
  mount_points = { mp0 = { path = "/data", storage = "local-zfs", size_gib = 1, backup = false } }
}
