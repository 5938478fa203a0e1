# Example: Synchronize an LDAP realm, and remove the users that have left

resource "proxmox_realm" "corp" {
  name = "corp"
  ldap = {
    server    = "ldap.example.com"
    base_dn   = "dc=example,dc=com"
    user_attr = "uid"
  }
}

resource "proxmox_realm_sync" "corp" {
  realm           = proxmox_realm.corp.name
  scope           = "both"
  remove_vanished = "acl;entry"

  # Change the value to run the sync again.
  triggers = { run = "1" }
}
