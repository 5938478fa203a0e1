terraform import proxmox_sdn_fabric_node.pve1 'mesh/pve1'
