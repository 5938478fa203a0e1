# Example: Stop an unmanaged VM

# Unmanaged guests and nodes must be listed in the provider block:
#   fence_scope = { vmids = [101], nodes = ["pve2"] }

# Resources that depend on this fence wait until the VM is verified to be stopped.
resource "proxmox_fence_action" "erp" {
  action          = "vm.stop"
  vmid            = 101
  node            = "pve2"
  foreign         = true
  require_durable = true

  precondition = {
    replication = {
      job     = "101-0"
      max_lag = "5m"
    }
  }
}

# Example: Disconnect a VM from the network

resource "proxmox_vm" "web" {
  name     = "web-1"
  template = 9000
}

# The VM keeps running.
resource "proxmox_fence_action" "cut_off" {
  action             = "vm.link-down"
  vmid               = proxmox_vm.web.vmid
  uid                = proxmox_vm.web.uid
  node               = proxmox_vm.web.node
  nics               = ["net0"]
  unfence_on_destroy = true
}

# Example: Stop all guests of a node

resource "proxmox_fence_action" "maintenance" {
  action        = "node.stop-guests"
  node          = "pve2"
  foreign       = true
  guest_timeout = "5m"
  timeout       = "30m"
}
