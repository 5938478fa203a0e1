variables {
  name     = "flatcar-1"
  storage  = { images = "terraform-images", seeds = "seeds", disks = "shared-nfs" }
  ssh_keys = ["ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIBQ8lZ5vXyKqRkqhBqHnvRn4cQXb0l0nYvVtXcLr0sWd ops"]
  image = {
    url      = "https://images.example.com/flatcar_production_proxmoxve_image.img"
    checksum = "sha256:ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"
  }
}

run "host" {
  assert {
    condition     = proxmox_vm.host.status == "running" && strcontains(proxmox_vm.host.devices.scsi0, "size=20G")
    error_message = "Expected a running VM with a 20 GiB disk, got: ${proxmox_vm.host.status}, ${proxmox_vm.host.devices.scsi0}."
  }

  assert {
    condition     = startswith(proxmox_vm.host.seed.volume_id, "seeds:iso/")
    error_message = "The VM's seed ISO is not on the storage seeds."
  }
}
