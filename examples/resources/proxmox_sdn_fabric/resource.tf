# Example: Create an OSPF fabric as the underlay of a VXLAN zone

resource "proxmox_sdn_fabric" "underlay" {
  name        = "underlay"
  ipv4_prefix = "10.254.0.0/24"
  ospf        = { area = "0" }
}

resource "proxmox_sdn_zone" "overlay" {
  name  = "overlay"
  vxlan = { fabric = proxmox_sdn_fabric.underlay.name }
}
