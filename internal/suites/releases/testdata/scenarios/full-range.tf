variable "template" {
  default = 9000
}

provider "proxmox" {
  vmid_range = { first = 20000, last = 20002 }
}

resource "proxmox_vm" "web" {
  count    = 3
  name     = "web-${count.index}"
  template = var.template
}
