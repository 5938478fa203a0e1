# Example: List the nodes of each USB mapping

data "proxmox_usb_mappings" "all" {}

output "usb_nodes" {
  value = { for name, mapping in data.proxmox_usb_mappings.all.usb_mappings : name => mapping.devices[*].node }
}
