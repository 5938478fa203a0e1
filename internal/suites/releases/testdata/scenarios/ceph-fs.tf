variable "exists" {
  type    = bool
  default = true
}

resource "proxmox_ceph_mds" "servers" {
  for_each = toset(var.exists ? ["pve1", "pve2"] : [])

  node = each.key
  name = each.key
}

resource "proxmox_ceph_fs" "files" {
  count = var.exists ? 1 : 0

  name      = "files"
  pg_num    = 32
  data_pool = { size = 2 }

  depends_on = [proxmox_ceph_mds.servers]
}
