variable "generation" {
  default = "1"
}

resource "proxmox_sdn_apply" "networks" {
  triggers = [var.generation]
}
