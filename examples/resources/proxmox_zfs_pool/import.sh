terraform import proxmox_zfs_pool.tank 'pve1/tank'
