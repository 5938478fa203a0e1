variable "mode" {
  default = "802.3ad"
}

variable "vlan" {
  type    = number
  default = 30
}

resource "proxmox_node_network" "pve1" {
  node = "pve1"

  interfaces = {
    bond0 = {
      bond = { slaves = ["eno2", "eno3"], mode = var.mode }
    }
    vmbr5 = {
      comment = "Guests"
      bridge  = { ports = ["bond0"], vlan_aware = true }
    }
    "vmbr5.${var.vlan}" = {
      vlan = { interface = "vmbr5", id = var.vlan }
      ipv4 = { address = "10.${var.vlan}.0.11/24" }
    }
  }
}
