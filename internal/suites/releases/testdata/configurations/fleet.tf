# Rolling update groups of VMs and of containers. Another generation reinstalls them.

variable "generation" {
  default = "1"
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
}

resource "proxmox_container" "dns" {
  count = 2

  hostname       = "dns-${count.index}"
  vmid           = 20010 + count.index
  template       = "local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"
  root_volume    = { size_gib = 2 }
  reinstall      = { trigger = var.generation }
  rolling_update = { group = "dns" }
}
