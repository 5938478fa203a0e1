# Web servers with static addresses and firewalls: one VM for each entry in var.servers.

terraform {
  required_providers {
    proxmox = { source = "holdfast/proxmox" }
  }
}

variable "servers" {
  description = "The servers to create: a map of server name to IPv4 address, without a prefix length."
  type        = map(string)
}

variable "template" {
  description = "The template's name."
  type        = string
  default     = "debian-13"
}

variable "network" {
  description = "The servers' bridge, prefix length and gateway, and the addresses or networks (admins) that may connect with SSH."
  type = object({
    bridge  = string
    prefix  = number
    gateway = string
    admins  = list(string)
  })
}

variable "name_servers" {
  description = "The addresses of the name servers. Defaults to those of the node."
  type        = list(string)
  default     = null
}

variable "seed_storage" {
  description = "The storage for the cloud-init seed ISOs (content iso)."
  type        = string
}

data "proxmox_template" "this" {
  name          = var.template
  allow_missing = true # existing VMs can be planned while its node is down
}

resource "proxmox_vm" "web" {
  for_each = var.servers

  name     = each.key
  template = data.proxmox_template.this.vmid
  tags     = ["web"]

  cpu     = { cores = 2 }
  memory  = { mib = 2048 }
  network = { net0 = { bridge = var.network.bridge, firewall = true } }

  seed = {
    storage = var.seed_storage
    user_data = join("\n", ["#cloud-config", yamlencode({
      hostname = each.key
      packages = ["nginx", "qemu-guest-agent"]
    })])
    interfaces = {
      net0 = { ipv4 = { address = "${each.value}/${var.network.prefix}", gateway = var.network.gateway } }
    }
    dns = { servers = var.name_servers }
  }

  agent    = { enabled = true }
  wait_for = "agent"
}

resource "proxmox_firewall" "web" {
  for_each = proxmox_vm.web

  scope            = { vm = each.value.vmid }
  options          = { enabled = true, policy_in = "DROP", policy_out = "ACCEPT" }
  ip_sets          = { admins = var.network.admins }
  spoof_protection = { net0 = [var.servers[each.key]] }

  rules = [
    { direction = "in", action = "ACCEPT", macro = "HTTP" },
    { direction = "in", action = "ACCEPT", macro = "HTTPS" },
    { direction = "in", action = "ACCEPT", macro = "SSH", source = "+admins" },
  ]
}

output "addresses" {
  description = "The IPv4 address of each server, as reported by its guest agent."
  value       = { for name, vm in proxmox_vm.web : name => vm.ipv4_address }
}

output "vmids" {
  description = "The VMID of each server, by name."
  value       = { for name, vm in proxmox_vm.web : name => vm.vmid }
}
