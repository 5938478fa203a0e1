# Example: Back up all guests every night

# All guests but a template, each night.
resource "proxmox_backup_job" "nightly" {
  id       = "nightly"
  schedule = "02:30"
  storage  = "local"
  all      = true
  exclude  = [9000]

  compress       = "zstd"
  notes_template = "{{guestname}}"
  retention = {
    keep_daily  = 7
    keep_weekly = 4
  }
}

# Example: Back up a pool every hour

# The guests of a pool more often.
resource "proxmox_backup_job" "prod" {
  id        = "prod-hourly"
  schedule  = "mon..fri 8..18:00"
  storage   = "local"
  pool      = "prod"
  retention = { keep_hourly = 24 }
}
