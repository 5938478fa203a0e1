# Example: Create a user with a password

variable "first_password" {
  type      = string
  ephemeral = true
  default   = "change-me-soon"
}

resource "proxmox_group" "staff" {
  name = "staff"
}

resource "proxmox_user" "ann" {
  user_id    = "ann@pve"
  groups     = [proxmox_group.staff.name]
  first_name = "Ann"
  email      = "ann@example.com"

  password_wo         = var.first_password
  password_wo_version = 1
}
