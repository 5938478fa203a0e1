# Example: Map a GPU on several nodes

# id, subsystem_id and iommu_group must match the device exactly, or a VM that uses it does not start.
# `pvesh get /nodes/pve1/hardware/pci` shows the values, and the plan reports any mismatch.
resource "proxmox_pci_mapping" "gpu" {
  name    = "gpu"
  comment = "For rendering"

  devices = [
    { node = "pve1", path = "0000:01:00.0", id = "10de:2204", subsystem_id = "10de:1454", iommu_group = 14 },
    { node = "pve2", path = "0000:41:00.0", id = "10de:2204", subsystem_id = "10de:1454", iommu_group = 27 },
  ]
}
