import {
  to = proxmox_image.talos
  id = "pve1/local:iso/talos-1.11-metal-amd64.iso"
}

# In the next apply, Proxmox VE verifies the imported file against checksum.
resource "proxmox_image" "talos" {
  storage  = "local"
  content  = "iso"
  url      = "https://images.example.com/talos-1.11-metal-amd64.iso"
  checksum = "sha256:e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"
}
