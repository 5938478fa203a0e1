variable "package" {
  default = "git"
}

resource "proxmox_vm" "web" {
  name     = "web"
  vmid     = 20000
  template = 9000
  power    = "stopped"
  seed     = { storage = "seeds", user_data = "#cloud-config\npackages: [${var.package}]\n" }
}
