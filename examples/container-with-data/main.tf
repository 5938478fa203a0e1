# A database in a container, with the data on a separate volume: changing the template
# reinstalls the container and keeps the data.

terraform {
  required_providers {
    proxmox = { source = "holdfast/proxmox" }
  }
}

variable "hostname" {
  description = "The container's host name."
  type        = string
}

variable "template" {
  description = "The container template, such as local:vztmpl/debian-13-standard_13.1-2_amd64.tar.zst."
  type        = string
}

variable "data" {
  description = "The storage for the data and root volumes, and the data volume's size in GiB, which can only grow."
  type = object({
    storage  = string
    size_gib = number
  })
}

resource "proxmox_container" "database" {
  hostname = var.hostname
  template = var.template

  cpu    = { cores = 2 }
  memory = { mib = 2048, swap_mib = 0 }

  root_volume = { storage = var.data.storage, size_gib = 8 }
  mount_points = {
    mp0 = {
      storage  = var.data.storage
      size_gib = var.data.size_gib
      path     = "/var/lib/postgresql"
    }
  }
  network  = { net0 = { bridge = "vmbr0", ipv4 = { method = "dhcp" } } }
  wait_for = "addresses"

  reinstall = {}
}

output "vmid" {
  description = "The container's VMID, which a reinstall does not change."
  value       = proxmox_container.database.vmid
}

output "address" {
  description = "The IPv4 address that the container got by DHCP."
  value       = proxmox_container.database.ipv4_address
}
