# A group whose rollout of generation 2 has halted, because the first member did not become ready.

variable "generation" {
  default = "1"
}

variable "timeout" {
  default = "30m"
}

resource "proxmox_vm" "etcd" {
  count = 3

  name           = "etcd-${count.index}"
  vmid           = 20000 + count.index
  template       = 9000
  agent          = { enabled = true }
  wait_for       = "agent"
  reinstall      = { trigger = var.generation }
  rolling_update = { group = "etcd", ready_command = ["true"] }
  timeouts       = { update = var.timeout }
}
