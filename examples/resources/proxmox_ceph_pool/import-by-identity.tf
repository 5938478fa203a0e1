import {
  to = proxmox_ceph_pool.guests
  identity = {
    name = "guests"
  }
}
