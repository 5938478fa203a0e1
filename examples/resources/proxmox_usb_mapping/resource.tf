# Example: Map a USB device

resource "proxmox_usb_mapping" "zigbee" {
  name    = "zigbee"
  devices = [{ node = "pve1", id = "1a86:7523" }]
}
