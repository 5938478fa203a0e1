# Example: Create a subnet with NAT and DHCP

resource "proxmox_sdn_subnet" "web" {
  vnet        = "web"
  cidr        = "10.7.0.0/24"
  gateway     = "10.7.0.1"
  snat        = true
  dhcp_ranges = [{ first = "10.7.0.100", last = "10.7.0.199" }]

  depends_on = [proxmox_sdn_vnet.web]

  # Proxmox VE moves a VNet to another zone only while it has no subnets.
  lifecycle {
    replace_triggered_by = [proxmox_sdn_vnet.web.zone]
  }
}

resource "proxmox_sdn_vnet" "web" {
  name = "web"
  zone = proxmox_sdn_zone.nat.name
}

resource "proxmox_sdn_zone" "nat" {
  name   = "nat"
  simple = { dhcp = "dnsmasq" }
}
