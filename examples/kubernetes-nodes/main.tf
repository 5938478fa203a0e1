# The machines of a Kubernetes cluster: a control plane that is spread over the
# nodes of Proxmox VE, and workers. Each gets its role and the join token from its
# seed (a cloud-init ISO), in /etc/kubernetes/join. A new template or size is rolled
# out to one machine of each role at a time, and stops at the first that fails.

terraform {
  required_providers {
    proxmox = { source = "holdfast/proxmox" }
  }
}

variable "cluster" {
  description = "The cluster's name; the names of its machines and groups begin with it."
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

variable "ready_command" {
  description = "What tells that a machine serves again after a reboot or a reinstall. The guest agent runs it."
  type        = list(string)
  default     = ["systemctl", "is-active", "kubelet"]
}

variable "pause" {
  description = "How long a machine must be ready before the next one goes down."
  type        = string
  default     = "30s"
}

data "proxmox_nodes" "all" {}

locals {
  machines = merge(
    { for i in range(var.control_plane) : "${var.cluster}-control-${i}" => { role = "control-plane", cores = 2, mib = 4096 } },
    { for i in range(var.workers) : "${var.cluster}-worker-${i}" => { role = "worker", cores = 4, mib = 8192 } },
  )
}

resource "proxmox_vm" "machine" {
  for_each = local.machines

  name     = each.key
  template = var.template
  storage  = var.storage
  tags     = ["kubernetes", each.value.role]

  # All nodes, online or not: a node that is down must not change the plan.
  allowed_nodes = keys(data.proxmox_nodes.all.nodes)
  placement     = "spread"
  anti_affinity = "${var.cluster}-${each.value.role}"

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

  agent     = { enabled = true }
  wait_for  = "cloud-init"
  reboot    = "auto"
  reinstall = { rollback = true }

  rolling_update = {
    group         = "${var.cluster}-${each.value.role}"
    pause         = var.pause
    ready_command = var.ready_command
  }
}

output "placement" {
  description = "The Proxmox VE node of each machine, by machine name."
  value       = { for name, vm in proxmox_vm.machine : name => vm.node }
}
