# Resources without options, which keep Proxmox VE's defaults although new ones get other values.
variable "text" {
  default = "first"
}

resource "proxmox_vm" "bare" {
  name        = "bare"
  vmid        = 20000
  description = var.text
  disks       = { scsi0 = { storage = "local-lvm", size_gib = 1 } }
}

resource "proxmox_container" "bare" {
  hostname     = "bare"
  vmid         = 20001
  description  = var.text
  template     = "local:vztmpl/debian-13-standard_13.1-2_amd64.tar.zst"
  root_volume  = { storage = "local-lvm", size_gib = 1 }
  mount_points = { mp0 = { storage = "local-lvm", size_gib = 1, path = "/data" } }
}

resource "proxmox_backup_job" "bare" {
  id       = "bare"
  comment  = var.text
  schedule = "02:00"
  storage  = "local"
  all      = true
}

resource "proxmox_realm" "bare" {
  name    = "bare"
  comment = var.text
  ldap    = { server = "ldap.example.com", base_dn = "dc=example,dc=com", user_attr = "uid" }
}
