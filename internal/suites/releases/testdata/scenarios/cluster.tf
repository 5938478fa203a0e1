variable "previous" {
  type    = string
  default = null
}

provider "proxmox" {
  previous_cluster = var.previous
}

resource "proxmox_pool" "web" {
  name = "web"
}
