# Example: Replicate an unmanaged guest

# For managed guests use replication = { pve2 = {} }.
resource "proxmox_replication_job" "legacy" {
  id       = "110-0"
  target   = "pve2"
  schedule = "*/5"
}
