terraform import proxmox_pool_storage.disks 'terraform:local-lvm'
