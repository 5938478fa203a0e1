locals {
  grants = {
    watchers = { "/vms" = "PVEAuditor", "/storage" = "PVEDatastoreUser" }
    builders = {}
  }
}

resource "proxmox_group" "team" {
  for_each = local.grants

  name = each.key
}

resource "proxmox_acl" "team" {
  for_each = merge([
    for key, value in local.grants : {
      for acl_key, acl in value : "${key}:${acl}:${acl_key}" => { path = acl_key, role = acl, propagate = false, owner = key }
    }
  ]...)

  principal = "@${proxmox_group.team[each.value.owner].name}"
  path      = each.value.path
  role      = each.value.role
  propagate = each.value.propagate
}

resource "proxmox_group" "support" {
  name = "support"
}

resource "proxmox_acl" "support" {
  for_each = {
    for acl in ["/nodes"] : "PVEAuditor:${acl}" => { path = acl, role = "PVEAuditor", propagate = false }
  }

  principal = "@${proxmox_group.support.name}"
  path      = each.value.path
  role      = each.value.role
  propagate = each.value.propagate
}
