# Only the key relates a new VM to an old one: there is no common name, group or dependent resource.

variable "vmids" {
  default = "20000"
}

variable "timeout" {
  default = "30m"
}

resource "proxmox_vm" "web" {
  for_each = toset(split(" ", var.vmids))

  name     = "web-${each.key}"
  vmid     = each.key
  template = 9000
  agent    = { enabled = true }
  wait_for = "agent"
  timeouts = { create = var.timeout, update = var.timeout }

  lifecycle {
    create_before_destroy = true
  }
}
