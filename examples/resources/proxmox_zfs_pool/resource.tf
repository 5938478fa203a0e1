# Example: Create a mirror on two disks, and a storage on it

resource "proxmox_zfs_pool" "tank" {
  node       = "pve1"
  name       = "tank"
  raid_level = "mirror"

  # The serial numbers, as under Disks in the node's web interface.
  disks = ["ZL2A0001", "ZL2A0002"]
}

resource "proxmox_storage" "tank" {
  name    = "tank"
  nodes   = [proxmox_zfs_pool.tank.node]
  content = ["images", "rootdir"]
  zfspool = { pool = proxmox_zfs_pool.tank.name }
}
