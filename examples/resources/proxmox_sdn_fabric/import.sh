terraform import proxmox_sdn_fabric.underlay 'underlay'
