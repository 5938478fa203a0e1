# These blocks hand the state over. Delete this file once every workspace has been applied.

moved {
  from = proxmox_pool.lab
  to   = proxmox_pool.lab_pve
}

moved {
  from = proxmox_vm_qemu.worker
  to   = proxmox_vm.worker
}

moved {
  from = proxmox_vm_qemu.router
  to   = proxmox_vm.router
}

moved {
  from = proxmox_lxc.proxy
  to   = proxmox_container.proxy
}

moved {
  from = proxmox_lxc_guest.cache
  to   = proxmox_container.cache
}
