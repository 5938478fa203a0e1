# These blocks hand the state over. Delete this file once every workspace has been applied.

moved {
  from = proxmox_virtual_environment_vm.this
  to   = proxmox_vm.this
}
