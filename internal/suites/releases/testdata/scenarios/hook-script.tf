# A hook script comes with a new template, which replaces the container.
variable "need" {
  default = ""
}

resource "proxmox_container" "web" {
  hostname    = "web"
  vmid        = 20000
  template    = "local:vztmpl/debian-13-standard_13.1-${var.need == "" ? 1 : 2}_amd64.tar.zst"
  hook_script = var.need == "" ? null : var.need
}
