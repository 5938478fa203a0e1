# Example: Apply SDN changes once

resource "proxmox_sdn_zone" "lab" {
  name = "lab"
  vlan = { bridge = "vmbr0" }

  depends_on = [proxmox_sdn_apply.last]
}

resource "proxmox_sdn_vnet" "web" {
  name = "web"
  zone = proxmox_sdn_zone.lab.name
  tag  = 20
}

# Applies both, and each change of them.
resource "proxmox_sdn_apply" "networks" {
  triggers = [proxmox_sdn_zone.lab, proxmox_sdn_vnet.web]
}

# Is destroyed last, and applies their deletion.
resource "proxmox_sdn_apply" "last" {}
