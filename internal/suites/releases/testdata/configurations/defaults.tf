# Defaults that a release wrote into the state are no change.
resource "proxmox_connection" "c" {}

resource "proxmox_vm" "a" {
  name     = "a"
  template = 9000
}

resource "proxmox_fence_action" "f" {
  action = "vm.stop"
  vmid   = proxmox_vm.a.vmid
  uid    = proxmox_vm.a.uid
  node   = proxmox_vm.a.node
}
