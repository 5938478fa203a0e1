# Example: Take a snapshot before each update of a VM

locals {
  db_vmid = 20010
}

resource "proxmox_vm" "db" {
  name     = "db-1"
  vmid     = local.db_vmid
  template = 9000

  lifecycle {
    action_trigger {
      events  = [before_update]
      actions = [action.proxmox_snapshot.db]
    }
  }
}

action "proxmox_snapshot" "db" {
  config {
    vmid = local.db_vmid # proxmox_vm.db.vmid would be a cycle.
  }
}
