variables {
  name  = "win-1"
  media = { windows = "local:iso/debian-13.1.0-amd64-netinst.iso", drivers = "local:iso/debian-13.1.0-amd64-netinst.iso" }
}

run "install" {
  assert {
    condition     = proxmox_vm.windows.status == "running" && strcontains(proxmox_vm.windows.devices.ide0, "netinst.iso")
    error_message = "Expected a running VM with the installation ISO in ide0, got: ${proxmox_vm.windows.status}, ${proxmox_vm.windows.devices.ide0}."
  }

  assert {
    condition     = strcontains(proxmox_vm.windows.devices.tpmstate0, "version=v2.0")
    error_message = "The VM's TPM is not version 2.0: ${proxmox_vm.windows.devices.tpmstate0}."
  }
}

# The ISO images are ejected, and the VM is not replaced.
run "installed" {
  variables {
    installed = true
    before    = run.install.vmid
  }

  assert {
    condition     = output.vmid == var.before && startswith(proxmox_vm.windows.devices.ide0, "none,")
    error_message = "Expected the same VMID and an empty drive ide0, got: ${output.vmid}, ${proxmox_vm.windows.devices.ide0}."
  }
}
