# Example: Create an EVPN controller

resource "proxmox_sdn_controller" "fabric" {
  name = "fabric"

  evpn = {
    asn   = 65000
    peers = ["192.0.2.1", "192.0.2.2", "192.0.2.3"]
  }
}
