variable "mounted" {
  type    = bool
  default = true
}

resource "proxmox_container" "web" {
  hostname    = "web"
  vmid        = 20000
  template    = "local:vztmpl/debian-13-standard_13.1-2_amd64.tar.zst"
  reboot      = "auto"
  root_volume = { storage = "local-zfs", size_gib = 1 }

  mount_points = var.mounted ? {
    mp0 = { storage = "local-zfs", size_gib = 1, path = "/data", backup = true, on_removal = "destroy" }
  } : null
}
