# Example: Replicate an unmanaged guest

# For a managed guest, set replication = { pve2 = {} } in proxmox_vm or proxmox_container instead.
resource "proxmox_replication_job" "legacy" {
  id       = "110-0"
  target   = "pve2"
  schedule = "*/5"
}
