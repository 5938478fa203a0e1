# Example: Create a replicated pool, and a storage on it

resource "proxmox_ceph_pool" "guests" {
  name              = "guests"
  pg_num            = 32
  pg_autoscale_mode = "on"
}

resource "proxmox_storage" "guests" {
  name    = "guests"
  content = ["images", "rootdir"]
  rbd     = { pool = proxmox_ceph_pool.guests.name }
}

# Example: Create an erasure-coded pool

resource "proxmox_ceph_pool" "bulk" {
  name           = "bulk"
  pg_num         = 32
  erasure_coding = { k = 2, m = 1 }
}

resource "proxmox_storage" "bulk" {
  name    = "bulk"
  content = ["images"]
  rbd = {
    pool      = "${proxmox_ceph_pool.bulk.name}-metadata"
    data_pool = "${proxmox_ceph_pool.bulk.name}-data"
  }
}
