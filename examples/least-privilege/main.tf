# A user and an API token with only the privileges that this configuration needs. The provider
# alias "admin" creates them with the credentials from the environment, which must be allowed
# to manage roles, users and permissions. The default provider then uses the new token.
# proxmox_connection reports each missing privilege before a guest is created.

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

variable "also" {
  description = "The capabilities that proxmox_connection checks in addition to vm.create, such as \"firewall\"."
  type        = set(string)
  default     = []
}

variable "require" {
  description = "Whether the apply fails before the VM is created if a privilege or another prerequisite is missing."
  type        = bool
  default     = true
}

provider "proxmox" {
  alias = "admin"
}

provider "proxmox" {
  token_id     = proxmox_user_token.this.token_id
  token_secret = proxmox_user_token.this.secret
}

# Guests are in one pool, on which the token has its privileges.
resource "proxmox_pool" "this" {
  provider = proxmox.admin

  name = var.name
}

resource "proxmox_role" "guests" {
  provider = proxmox.admin

  name = "${var.name}-guests"
  privileges = [
    "Pool.Allocate", "Pool.Audit", "VM.Allocate", "VM.Audit", "VM.Clone", "VM.Config.CDROM", "VM.Config.CPU", "VM.Config.Cloudinit", "VM.Config.Disk",
    "VM.Config.HWType", "VM.Config.Memory", "VM.Config.Network", "VM.Config.Options", "VM.PowerMgmt",
    "VM.GuestAgent.Audit", "VM.GuestAgent.FileRead", # Proxmox VE 8 has VM.Monitor instead.
  ]
}

resource "proxmox_role" "view" {
  provider = proxmox.admin

  name       = "${var.name}-view"
  privileges = ["Sys.Audit"]
}

resource "proxmox_user" "this" {
  provider = proxmox.admin

  user_id = "${var.name}@pve"
}

# Without privilege separation the token has its user's privileges, and needs none of its own.
resource "proxmox_user_token" "this" {
  provider = proxmox.admin

  user_id              = proxmox_user.this.user_id
  name                 = "terraform"
  privilege_separation = false
}

resource "proxmox_acl" "this" {
  provider = proxmox.admin
  for_each = {
    "/"                               = proxmox_role.view.name
    "/pool/${proxmox_pool.this.name}" = proxmox_role.guests.name
    "/vms/${var.template}"            = "PVETemplateUser"
    "/storage/${var.storage}"         = "PVEDatastoreUser"
    "/storage/seeds"                  = "PVEDatastoreAdmin"
    "/sdn/zones/localnetwork/vmbr0"   = "PVESDNUser"
  }

  principal = proxmox_user.this.user_id
  path      = each.key
  role      = each.value
}

resource "proxmox_connection" "this" {
  depends_on = [proxmox_acl.this]

  require_ready   = var.require
  capabilities    = setunion(["vm.create"], var.also)
  templates       = [var.template]
  storage_classes = { seeds = { storage = "seeds", content = ["iso"] } }
  network_classes = { service = { bridge = "vmbr0" } }
}

resource "proxmox_vm" "this" {
  depends_on = [proxmox_connection.this]

  name     = "least"
  pool     = proxmox_pool.this.name
  template = var.template
  network  = { net0 = { bridge = "vmbr0" } }
}

output "privileges" {
  description = "For each capability, whether the token has its privileges: proven (on all objects concerned), inferred (on some) or missing."
  value       = { for name, found in proxmox_connection.this.privileges : name => found.state }
}
