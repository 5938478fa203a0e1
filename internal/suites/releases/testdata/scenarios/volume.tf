variable "storage" {
  type    = string
  default = "local-lvm"
}

resource "proxmox_volume" "data" {
  name     = "db-data"
  storage  = var.storage
  node     = "pve1"
  size_gib = 1
}

resource "proxmox_vm" "db" {
  name     = "db"
  vmid     = 20000
  template = 9000
  power    = "stopped"
  disks    = { scsi1 = { volume = proxmox_volume.data.volume_id } }
}
