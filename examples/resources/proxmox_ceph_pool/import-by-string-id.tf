import {
  to = proxmox_ceph_pool.guests
  id = "guests"
}
