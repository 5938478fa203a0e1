# Example: Back up all guests every night

# All guests except the template with VMID 9000.
resource "proxmox_backup_job" "nightly" {
  id       = "nightly"
  schedule = "02:30"
  storage  = "local"
  all      = true
  exclude  = [9000]

  retention = {
    keep_daily  = 7
    keep_weekly = 4
  }
}

# Example: Back up a pool every hour

# Monday to Friday, every hour from 08:00 to 18:00. The job has a storage of its own, because
# its retention would also prune the nightly backups of these guests.
resource "proxmox_backup_job" "prod" {
  id        = "prod-hourly"
  schedule  = "mon..fri 8..18:00"
  storage   = "pbs"
  pool      = "prod"
  retention = { keep_hourly = 24 }
}
