terraform import proxmox_ceph_pool.guests 'guests'
