# Example: Create a VLAN-aware bridge on a bond

# A bridge for guests. The node has no IP address on this bridge.
resource "proxmox_network_interface" "guests" {
  node    = "pve1"
  name    = "vmbr1"
  comment = "Guests"
  bridge = {
    ports      = [proxmox_network_interface.uplink.name]
    vlan_aware = true
  }
}

# The bond that is the bridge's port.
resource "proxmox_network_interface" "uplink" {
  node = "pve1"
  name = "bond0"
  bond = {
    slaves      = ["eno2", "eno3"]
    mode        = "802.3ad"
    hash_policy = "layer2+3"
  }
}

# Example: Give the node an address in a VLAN

# The node's own address in a VLAN for storage.
resource "proxmox_network_interface" "storage" {
  node = "pve1"
  name = "storage"
  vlan = {
    interface = proxmox_network_interface.uplink.name
    id        = 30
  }
  ipv4 = { address = "10.30.0.11/24" }
}
