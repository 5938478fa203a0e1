# Example: Find users without an email address

data "proxmox_users" "all" {}

# Enabled users who cannot be notified.
output "without_address" {
  value = [for id, user in data.proxmox_users.all.users : id if user.enabled && user.email == null]
}
