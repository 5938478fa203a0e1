# These blocks hand the state over. Delete this file once every workspace has been applied.
# Until then, a new instance of an imported resource fails with "Cannot import":
# leave that instance out of the for_each of its import block.

import {
  for_each = merge([
    for key, value in local.grants : {
      for acl_key, acl in value : "${key}:${acl}:${acl_key}" => { path = acl_key, role = acl, propagate = false, owner = key }
    }
  ]...)

  to = proxmox_acl.team[each.key]
  id = "@${proxmox_group.team[each.value.owner].name}:${each.value.role}:${each.value.path}"
}

moved {
  from = proxmox_virtual_environment_group.team
  to   = proxmox_group.team
}

import {
  for_each = {
    for acl in ["/nodes"] : "PVEAuditor:${acl}" => { path = acl, role = "PVEAuditor", propagate = false }
  }

  to = proxmox_acl.support[each.key]
  id = "@${proxmox_group.support.name}:${each.value.role}:${each.value.path}"
}

moved {
  from = proxmox_virtual_environment_group.support
  to   = proxmox_group.support
}

moved {
  from = proxmox_virtual_environment_pool.shop
  to   = proxmox_pool.shop
}

moved {
  from = proxmox_virtual_environment_download_file.debian
  to   = proxmox_image.debian
}

moved {
  from = proxmox_download_file.alpine
  to   = proxmox_image.alpine
}

moved {
  from = proxmox_virtual_environment_vm.base
  to   = proxmox_template.base
}

removed {
  from = proxmox_virtual_environment_file.app

  lifecycle {
    destroy = false
  }
}

moved {
  from = proxmox_virtual_environment_vm.app
  to   = proxmox_vm.app
}

moved {
  from = proxmox_virtual_environment_vm.db
  to   = proxmox_vm.db
}

removed {
  from = proxmox_virtual_environment_haresource.db

  lifecycle {
    destroy = false
  }
}

removed {
  from = proxmox_virtual_environment_firewall_options.db

  lifecycle {
    destroy = false
  }
}

removed {
  from = proxmox_virtual_environment_firewall_rules.db

  lifecycle {
    destroy = false
  }
}

removed {
  from = proxmox_virtual_environment_firewall_alias.office

  lifecycle {
    destroy = false
  }
}

removed {
  from = proxmox_virtual_environment_firewall_ipset.web

  lifecycle {
    destroy = false
  }
}

removed {
  from = proxmox_virtual_environment_cluster_firewall_security_group.admin

  lifecycle {
    destroy = false
  }
}

import {
  to = proxmox_firewall.admin
  id = "security_group/admin"
}

moved {
  from = proxmox_virtual_environment_container.dns
  to   = proxmox_container.dns
}

moved {
  from = proxmox_virtual_environment_role.operator
  to   = proxmox_role.operator
}

import {
  to = proxmox_acl.staff
  id = "@${proxmox_group.staff.name}:${proxmox_role.operator.name}:/pool/${proxmox_pool.shop.name}"
}

moved {
  from = proxmox_virtual_environment_group.staff
  to   = proxmox_group.staff
}

moved {
  from = proxmox_virtual_environment_user.ann
  to   = proxmox_user.ann
}

moved {
  from = proxmox_virtual_environment_user_token.deploy
  to   = proxmox_user_token.deploy
}

moved {
  from = proxmox_acl.deploy
  to   = proxmox_acl.deploy_pve
}

moved {
  from = proxmox_storage_directory.archive
  to   = proxmox_storage.archive
}

moved {
  from = proxmox_sdn_zone_simple.inside
  to   = proxmox_sdn_zone.inside
}

moved {
  from = proxmox_sdn_vnet.backend
  to   = proxmox_sdn_vnet.backend_pve
}

moved {
  from = proxmox_virtual_environment_network_linux_bridge.storage
  to   = proxmox_network_interface.storage
}

provider "bpg" {
  endpoint  = var.endpoint
  api_token = var.token
  insecure  = true # The certificate is self-signed.

  ssh {
    agent = false
  }
}
