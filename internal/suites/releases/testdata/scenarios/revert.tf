variable "cores" {
  type    = number
  default = 4
}

variable "memory" {
  type    = number
  default = 4096
}

resource "proxmox_vm" "web" {
  name     = "web"
  vmid     = 20000
  template = 9000
  power    = "stopped"
  cpu      = var.cores == 0 ? null : { cores = var.cores }
  memory   = var.memory == 0 ? null : { mib = var.memory }
}
