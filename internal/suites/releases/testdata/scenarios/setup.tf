variable "script" {
  type = string
}

variable "timeout" {
  default = "20m"
}

# An empty trigger removes reinstall.
variable "trigger" {
  default = "1"
}

resource "proxmox_container" "web" {
  hostname     = "web"
  vmid         = 20000
  template     = "local:vztmpl/debian-13-standard_13.1-2_amd64.tar.zst"
  root_volume  = { storage = "local-zfs", size_gib = 1 }
  mount_points = { mp0 = { storage = "local-zfs", size_gib = 1, path = "/data", backup = true } }
  network      = { net0 = { bridge = "vmbr0", ipv4 = { method = "dhcp" } } }
  setup        = { script = var.script, timeout = var.timeout }
  reinstall    = var.trigger == "" ? null : { trigger = var.trigger, keep = ["mp0"] }
}

# A killed creation leaves a state with only this.
resource "terraform_data" "earlier" {}
