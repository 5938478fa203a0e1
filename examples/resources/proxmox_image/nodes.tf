# Example: Download an image to every node

# On storages that are not shared each node has a copy of its own.
data "proxmox_nodes" "all" {}

resource "proxmox_image" "rescue" {
  for_each  = toset(keys(data.proxmox_nodes.all.nodes))
  node      = each.key
  storage   = "local"
  content   = "iso"
  file_name = "rescue-12.iso"
  url       = "https://images.example.com/rescue-12.iso"
}
