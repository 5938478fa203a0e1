variable "backup" {
  type    = string
  default = ""
}

resource "proxmox_vm" "db" {
  name         = "db"
  vmid         = 20000
  template     = 9000
  storage      = "local-zfs"
  restore_from = var.backup == "" ? null : var.backup
  wait_for     = "agent"
}
