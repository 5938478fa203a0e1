variable "cores" {
  type    = number
  default = 2
}

variable "has_data" {
  type    = bool
  default = true
}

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
  reboot       = "auto"
  wait_for     = "agent"
  cpu          = { cores = var.cores }
  disks        = var.has_data ? { scsi1 = { storage = "local-zfs", size_gib = 3 } } : {}
}
