variable "node" {
  default = "pve2"
}

resource "proxmox_seed_iso" "web" {
  node      = var.node
  storage   = "seeds"
  user_data = "#cloud-config\npackages: [git]\n"
}
