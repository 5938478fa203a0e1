variable "backup" {
  type    = string
  default = null
}

resource "proxmox_vm" "db" {
  name         = "db"
  vmid         = 20000
  template     = var.backup == null ? 9000 : null
  restore_from = var.backup
}
