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

# Applies the SDN configuration after the zone or the VNet is created or changed.
resource "proxmox_sdn_apply" "networks" {
  triggers = [proxmox_sdn_zone.lab, proxmox_sdn_vnet.web]
}

# Destroyed after the zone and the VNet, so that their deletion is applied too.
resource "proxmox_sdn_apply" "last" {}
