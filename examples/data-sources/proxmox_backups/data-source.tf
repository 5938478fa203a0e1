# Example: Restore the latest backup of a VM

data "proxmox_backups" "all" {}

# The newest backup of the VM that had VMID 20001.
resource "proxmox_vm" "restored" {
  name         = "db-1-restored"
  node         = "pve1"
  restore_from = data.proxmox_backups.all.latest["20001"]

  # `latest` changes with every backup. The VM stays as it is, without a warning.
  replace = "never"
}

output "guests_without_backup_job" {
  value = data.proxmox_backups.all.without_job
}
