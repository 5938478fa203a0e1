terraform import proxmox_pool_vnet.web 'terraform:web'
