# Example: Roll a VM back to a snapshot

resource "proxmox_vm" "db" {
  name     = "db-1"
  template = 9000
}

resource "proxmox_snapshot" "before_upgrade" {
  vmid = proxmox_vm.db.vmid
  name = "before-upgrade"
}

# terraform apply -invoke=action.proxmox_rollback.upgrade
action "proxmox_rollback" "upgrade" {
  config {
    vmid             = proxmox_vm.db.vmid
    snapshot         = proxmox_snapshot.before_upgrade.name
    snapshot_created = proxmox_snapshot.before_upgrade.created
  }
}
