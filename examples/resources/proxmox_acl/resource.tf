# Example: Grant a role to a group

resource "proxmox_group" "auditors" {
  name = "auditors"
}

resource "proxmox_acl" "auditors" {
  depends_on = [proxmox_group.auditors]

  principal = "@auditors"
  role      = "PVEAuditor"
  path      = "/"
}

# Example: Grant a role to an API token

# A token with privilege separation has only the privileges granted to both it and its user.
resource "proxmox_user" "backup" {
  user_id = "backup@pve"
}

resource "proxmox_user_token" "nightly" {
  user_id = proxmox_user.backup.user_id
  name    = "nightly"
}

resource "proxmox_acl" "backup" {
  for_each = {
    user  = proxmox_user.backup.user_id
    token = proxmox_user_token.nightly.token_id
  }

  principal = each.value
  role      = "PVEVMUser"
  path      = "/vms"
}
