# A VM that is created with a token that is limited to one pool: the bootstrap script's, or one that
# an administrator creates with the module in admin/.
# proxmox_connection reports each missing privilege before a guest is created.

terraform {
  required_providers {
    proxmox = { source = "holdfast/proxmox" }
  }
}

variable "pool" {
  description = "The pool on which the token has its privileges."
  type        = string
  default     = "terraform"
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

resource "proxmox_connection" "this" {
  pool            = var.pool
  require_ready   = var.require
  capabilities    = setunion(["vm.create"], var.also)
  templates       = [var.template]
  storage_classes = { disks = { storage = var.storage, content = ["images"] } }
  network_classes = { service = { bridge = "vmbr0" } }
}

resource "proxmox_vm" "this" {
  depends_on = [proxmox_connection.this]

  name     = "least"
  pool     = var.pool
  storage  = var.storage
  template = var.template
  network  = { net0 = { bridge = "vmbr0" } }
}

output "privileges" {
  description = "For each capability, whether the token has its privileges: proven (on all objects concerned), inferred (on some) or missing."
  value       = { for name, found in proxmox_connection.this.privileges : name => found.state }
}
