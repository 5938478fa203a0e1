locals {
  grants = {
    watchers = { "/vms" = "PVEAuditor", "/storage" = "PVEDatastoreUser" }
    builders = {}
  }
}

resource "proxmox_virtual_environment_group" "team" {
  for_each = local.grants
  group_id = each.key

  dynamic "acl" {
    for_each = each.value
    content {
      path    = acl.key
      role_id = acl.value
    }
  }
}

resource "proxmox_virtual_environment_group" "support" {
  group_id = "support"

  dynamic "acl" {
    for_each = ["/nodes"]
    content {
      path    = acl.value
      role_id = "PVEAuditor"
    }
  }

  lifecycle {
    ignore_changes = [acl]
  }
}
