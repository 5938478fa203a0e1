# Example: List when each backup job runs

data "proxmox_backup_jobs" "all" {}

output "backup_schedules" {
  value = { for id, job in data.proxmox_backup_jobs.all.backup_jobs : id => job.schedule }
}
