variable "memory" {
  type    = number
  default = null
}

# The VM inherits hotplug, which decides whether more memory needs a restart.
resource "proxmox_vm" "web" {
  name     = "web"
  vmid     = 20000
  template = 9000
  reboot   = "auto"
  memory   = var.memory == null ? null : { mib = var.memory }
}
