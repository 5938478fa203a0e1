# Example: List the nodes of each PCI mapping

data "proxmox_pci_mappings" "all" {}

output "pci_nodes" {
  value = { for name, mapping in data.proxmox_pci_mappings.all.pci_mappings : name => mapping.devices[*].node }
}
