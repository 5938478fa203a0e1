# Example: Create a VLAN zone

resource "proxmox_sdn_zone" "lab" {
  name = "lab"
  vlan = { bridge = "vmbr0" }
}

# Example: Create a zone with DHCP

# DHCP for guests. The addresses come from the zone's IPAM, which defaults to "pve".
resource "proxmox_sdn_zone" "nat" {
  name   = "nat"
  simple = { dhcp = "dnsmasq" }
}
