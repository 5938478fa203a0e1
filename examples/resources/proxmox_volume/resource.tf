# Example: Keep a data disk when its VM is replaced

resource "proxmox_volume" "data" {
  name     = "db-data"
  storage  = "local-lvm"
  node     = "pve1"
  size_gib = 100

  # To protect the data from terraform destroy too, add lifecycle { prevent_destroy = true }.
}

# With replace = "auto", a new template destroys and recreates the VM. The new VM has the volume, with its data, from its first boot.
resource "proxmox_vm" "db" {
  name     = "db-1"
  template = 9000
  replace  = "auto"
  node     = proxmox_volume.data.node

  disks = {
    scsi1 = { volume = proxmox_volume.data.volume_id, serial = "db-data", discard = true }
  }
}
