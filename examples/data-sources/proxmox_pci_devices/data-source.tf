# Example: Find a node's graphics cards

data "proxmox_pci_devices" "pve1" {
  node = "pve1"
}

output "graphics_cards" {
  value = [for device in data.proxmox_pci_devices.pve1.devices : device if startswith(device.class, "03")]
}
