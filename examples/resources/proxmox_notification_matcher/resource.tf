# Example: Report backups with warnings or errors

resource "proxmox_notification_matcher" "backups" {
  name             = "backups"
  targets          = ["mail-to-root"]
  match_fields     = ["exact:type=vzdump"]
  match_severities = ["warning", "error"]
}
