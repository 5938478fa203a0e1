# Example: Connect two nodes with OpenFabric

resource "proxmox_sdn_fabric_node" "pve1" {
  fabric       = "mesh"
  node         = "pve1"
  ipv4_address = "10.255.0.1"
  interfaces   = [{ name = "ens19" }, { name = "ens20" }]

  depends_on = [proxmox_sdn_fabric.mesh]
}

resource "proxmox_sdn_fabric_node" "pve2" {
  fabric       = proxmox_sdn_fabric.mesh.name
  node         = "pve2"
  ipv4_address = "10.255.0.2"
  interfaces   = [{ name = "ens19" }, { name = "ens20" }]
}

resource "proxmox_sdn_fabric" "mesh" {
  name        = "mesh"
  ipv4_prefix = "10.255.0.0/24"
  openfabric  = {}
}
