variable "schedule" {
  default = "02:00"
}

variable "recipient" {
  default = ""
}

import {
  to = proxmox_backup_job.nightly
  id = "nightly"
}

resource "proxmox_backup_job" "nightly" {
  id       = "nightly"
  schedule = var.schedule
  storage  = "local"
  all      = true
  mailto   = var.recipient == "" ? null : [var.recipient]
}
