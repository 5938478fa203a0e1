# Example: Take a snapshot before an upgrade

resource "proxmox_vm" "db" {
  name     = "db-1"
  template = 9000
}

# The action proxmox_rollback rolls the VM back to this snapshot.
resource "proxmox_snapshot" "before_upgrade" {
  vmid        = proxmox_vm.db.vmid
  uid         = proxmox_vm.db.uid
  name        = "before-upgrade"
  description = "PostgreSQL 17"
  include_ram = true
}
