# A pool, a user and an API token with only the privileges that the module in the parent directory
# needs. The credentials from the environment must be allowed to manage roles, users and permissions.
#
#   terraform apply -var template=9000
#   eval "$(terraform output -raw environment)"    this shell now uses the new token
#
# The pool keeps the last VMID reservation. Delete that before you destroy this module, as in
# pveum pool delete least/id-20000.

terraform {
  required_providers {
    proxmox = { source = "holdfast/proxmox" }
  }
}

variable "name" {
  description = "The name of the user and the pool, and the prefix of the role names."
  type        = string
  default     = "least"
}

variable "template" {
  description = "The template's VMID."
  type        = number
}

variable "storage" {
  description = "The storage on which the token may allocate disks."
  type        = string
  default     = "local-lvm"
}

# Guests are in one pool, on which the token has its privileges.
resource "proxmox_pool" "this" {
  name = var.name
}

resource "proxmox_role" "guests" {
  name = "${var.name}-guests"
  privileges = [
    "Pool.Allocate", "Pool.Audit", "VM.Allocate", "VM.Audit", "VM.Clone", "VM.Config.CDROM", "VM.Config.CPU", "VM.Config.Cloudinit", "VM.Config.Disk",
    "VM.Config.HWType", "VM.Config.Memory", "VM.Config.Network", "VM.Config.Options", "VM.PowerMgmt",
    "VM.GuestAgent.Audit", "VM.GuestAgent.FileRead", # Proxmox VE 8 has VM.Monitor instead.
  ]
}

resource "proxmox_role" "view" {
  name       = "${var.name}-view"
  privileges = ["Sys.Audit"]
}

resource "proxmox_user" "this" {
  user_id = "${var.name}@pve"
}

# Without privilege separation the token has its user's privileges, and needs none of its own.
resource "proxmox_user_token" "this" {
  user_id              = proxmox_user.this.user_id
  name                 = "terraform"
  privilege_separation = false
}

resource "proxmox_acl" "this" {
  for_each = {
    "/"                               = proxmox_role.view.name
    "/pool/${proxmox_pool.this.name}" = proxmox_role.guests.name
    "/vms/${var.template}"            = "PVETemplateUser"
    "/storage/${var.storage}"         = "PVEDatastoreUser"
    "/sdn/zones/localnetwork/vmbr0"   = "PVESDNUser"
  }

  principal = proxmox_user.this.user_id
  path      = each.key
  role      = each.value
}

output "environment" {
  description = "Shell commands that give the provider the new token and its pool."
  sensitive   = true
  value       = <<-EOT
    export PROXMOX_TOKEN_ID='${proxmox_user_token.this.token_id}'
    export PROXMOX_TOKEN_SECRET='${proxmox_user_token.this.secret}'
    export PROXMOX_POOL='${proxmox_pool.this.name}'
    export TF_VAR_pool='${proxmox_pool.this.name}'
  EOT
}
