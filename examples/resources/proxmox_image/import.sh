# By volume id, prefixed with the node if its storage is not shared.
terraform import proxmox_image.talos pve1/local:iso/talos-1.11-metal-amd64.iso
