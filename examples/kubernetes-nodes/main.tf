# The machines of a Kubernetes cluster: a control plane that is spread over the
# nodes of Proxmox VE, and workers. Each gets its role and the join token from its
# seed (a cloud-init ISO), in /etc/kubernetes/join. A new template or size is rolled
# out to one machine of each role at a time, and stops at the first that fails.
# Each is drained before it goes down, and uncordoned once it is ready.
#
# The defaults take 10 GiB of memory in all. The commands need a token from the
# bootstrap script with EXTRA_GUEST_PRIVS=VM.GuestAgent.Unrestricted.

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

variable "seed_storage" {
  description = "A storage for the seeds, on every node. The default is the bootstrap script's."
  type        = string
  default     = "terraform-seeds"
}

variable "size" {
  description = "The CPU cores and the memory of each machine. The defaults are the least that kubeadm accepts."
  type = object({
    control_plane = optional(object({ cores = number, mib = number }), { cores = 2, mib = 2048 })
    worker        = optional(object({ cores = number, mib = number }), { cores = 2, mib = 2048 })
  })
  default = {}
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

variable "kubectl" {
  description = "How the guest agent runs kubectl on a machine of the control plane."
  type        = list(string)
  default     = ["kubectl", "--kubeconfig", "/etc/kubernetes/admin.conf"]
}

variable "pause" {
  description = "How long a machine must be ready before the next one goes down."
  type        = string
  default     = "2m"
}

data "proxmox_nodes" "all" {}

locals {
  # All nodes, online or not: a node that is down must not change the plan.
  nodes = keys(data.proxmox_nodes.all.nodes)

  user_data = { for role in ["control-plane", "worker"] : role => join("\n", ["#cloud-config", yamlencode({
    write_files = [{
      path        = "/etc/kubernetes/join"
      permissions = "0600"
      content     = "role=${role}\ntoken=${var.join_token}\n"
    }]
  })]) }

  turns = {
    pause          = var.pause
    ready_timeout  = "10m"
    ready_command  = var.ready_command
    before_command = concat(var.kubectl, ["drain", "{name}", "--ignore-daemonsets", "--delete-emptydir-data", "--timeout=10m"])
    after_command  = concat(var.kubectl, ["uncordon", "{name}"])
  }
}

resource "proxmox_vm" "control_plane" {
  count = var.control_plane

  name     = "${var.cluster}-control-${count.index}"
  template = var.template
  storage  = var.storage
  tags     = ["kubernetes", "control-plane"]

  allowed_nodes = local.nodes
  placement     = "spread"
  anti_affinity = "${var.cluster}-control-plane"

  cpu     = { cores = var.size.control_plane.cores }
  memory  = { mib = var.size.control_plane.mib }
  network = { net0 = { bridge = "vmbr0" } }

  seed = {
    storage              = var.seed_storage
    user_data_wo_version = var.join_version
    user_data_wo         = "${local.user_data["control-plane"]}hostname: ${var.cluster}-control-${count.index}\n"
  }

  agent     = { enabled = true }
  wait_for  = "cloud-init"
  reboot    = "auto"
  reinstall = { rollback = true }

  rolling_update = merge(local.turns, { group = "${var.cluster}-control-plane" })
}

resource "proxmox_vm" "worker" {
  count = var.workers

  name     = "${var.cluster}-worker-${count.index}"
  template = var.template
  storage  = var.storage
  tags     = ["kubernetes", "worker"]

  allowed_nodes = local.nodes
  placement     = "spread"
  anti_affinity = "${var.cluster}-worker"

  cpu     = { cores = var.size.worker.cores }
  memory  = { mib = var.size.worker.mib }
  network = { net0 = { bridge = "vmbr0" } }

  seed = {
    storage              = var.seed_storage
    user_data_wo_version = var.join_version
    user_data_wo         = "${local.user_data["worker"]}hostname: ${var.cluster}-worker-${count.index}\n"
  }

  agent     = { enabled = true }
  wait_for  = "cloud-init"
  reboot    = "auto"
  reinstall = { rollback = true }

  # The control plane drains the workers. The reference also makes it go first.
  rolling_update = merge(local.turns, { group = "${var.cluster}-worker", hook_vmid = proxmox_vm.control_plane[0].vmid })
}

output "placement" {
  description = "The Proxmox VE node of each machine, by machine name."
  value       = { for vm in concat(proxmox_vm.control_plane, proxmox_vm.worker) : vm.name => vm.node }
}
