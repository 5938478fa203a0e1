# The machines of a Kubernetes cluster: a control plane that is spread over the
# nodes of Proxmox VE, and workers. Each gets its role and the join token from its
# seed (a cloud-init ISO), in /etc/kubernetes/join.

terraform {
  required_providers {
    proxmox = { source = "holdfast/proxmox" }
  }
}

variable "cluster" {
  description = "The cluster's name; the machines' names begin with it."
  type        = string
}

variable "control_plane" {
  description = "How many machines the control plane has: an odd number."
  type        = number
  default     = 3

  validation {
    condition     = var.control_plane % 2 == 1
    error_message = "control_plane must be odd: 4 members, for example, tolerate no more failures than 3."
  }
}

variable "workers" {
  description = "How many workers there are."
  type        = number
  default     = 2
}

variable "template" {
  description = "The template's VMID. Its disks must be on a shared storage, so that every node can clone it."
  type        = number
}

variable "storage" {
  description = "A shared storage for the machines' disks."
  type        = string
}

variable "join_token" {
  description = "The token for joining the Kubernetes cluster. The state stores only hashes of the user data that contains the token."
  type        = string
  ephemeral   = true
}

variable "join_version" {
  description = "Increase this number when join_token changes, so that the seeds are written again."
  type        = number
  default     = 1
}

data "proxmox_nodes" "all" {}

locals {
  nodes = sort(data.proxmox_nodes.all.online)
  machines = merge(
    { for i in range(var.control_plane) : "${var.cluster}-control-${i}" => { role = "control-plane", node = local.nodes[i % length(local.nodes)], cores = 2, mib = 4096 } },
    { for i in range(var.workers) : "${var.cluster}-worker-${i}" => { role = "worker", node = local.nodes[i % length(local.nodes)], cores = 4, mib = 8192 } },
  )
}

resource "proxmox_vm" "machine" {
  for_each = local.machines

  name     = each.key
  node     = each.value.node
  template = var.template
  storage  = var.storage
  tags     = ["kubernetes", each.value.role]

  cpu     = { cores = each.value.cores }
  memory  = { mib = each.value.mib }
  network = { net0 = { bridge = "vmbr0" } }

  seed = {
    storage              = "local"
    user_data_wo_version = var.join_version
    user_data_wo = join("\n", ["#cloud-config", yamlencode({
      hostname = each.key
      write_files = [{
        path        = "/etc/kubernetes/join"
        permissions = "0600"
        content     = "role=${each.value.role}\ntoken=${var.join_token}\n"
      }]
    })])
  }

  agent = { enabled = true }
}

output "placement" {
  description = "The Proxmox VE node of each machine, by machine name."
  value       = { for name, vm in proxmox_vm.machine : name => vm.node }
}
