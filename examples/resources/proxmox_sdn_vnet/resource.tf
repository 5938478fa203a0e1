# Example: Create a VNet in a VLAN zone

resource "proxmox_sdn_vnet" "web" {
  name  = "web"
  zone  = proxmox_sdn_zone.lab.name
  tag   = 20
  alias = "The front"
}

resource "proxmox_sdn_zone" "lab" {
  name = "lab"
  vlan = { bridge = "vmbr0" }
}
