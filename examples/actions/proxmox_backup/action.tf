# Example: Back up a VM and keep its older backups

resource "proxmox_vm" "db" {
  name     = "db-1"
  template = 9000
}

# terraform apply -invoke=action.proxmox_backup.db
action "proxmox_backup" "db" {
  config {
    vmid    = proxmox_vm.db.vmid
    uid     = proxmox_vm.db.uid
    storage = "local"
    notes   = "{{guestname}}, before the upgrade"
  }
}
