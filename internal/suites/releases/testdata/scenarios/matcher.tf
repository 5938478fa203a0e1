variable "severity" {
  default = ""
}

resource "proxmox_notification_matcher" "errors" {
  name             = "errors"
  targets          = ["mail-to-root"]
  match_severities = var.severity == "" ? null : [var.severity]
}
