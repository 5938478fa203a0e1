variable "vmid" {
  default = 20000
}

variable "power" {
  default = "running"
}

variable "timeout" {
  default = "30m"
}

resource "proxmox_vm" "web" {
  name     = "web"
  vmid     = var.vmid
  template = 9000
  power    = var.power
  agent    = { enabled = true }
  wait_for = var.power == "running" ? "agent" : null
  timeouts = { create = var.timeout }

  lifecycle {
    create_before_destroy = true
  }
}
