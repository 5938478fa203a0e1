variables {
  storage  = { images = "terraform-images", seeds = "seeds", disks = "local-lvm" }
  ssh_keys = ["ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIKxO0dQ4lV5vI0m5Wq1g0H7sB2yJ8n3tR6cU9fD4kLpE ops@example"]
  image = {
    url       = "https://images.example.com/debian-13-1.qcow2"
    checksum  = "sha256:e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"
    file_name = "debian-13-1.qcow2"
  }
}

run "two_servers" {
  variables {
    servers = { a = 20, b = 40 }
  }

  assert {
    condition     = alltrue([for vm in proxmox_vm.server : vm.status == "running"]) && strcontains(proxmox_vm.server["b"].devices.scsi0, "size=40G")
    error_message = "A server is not running, or the disk of server b is not 40 GiB."
  }

  assert {
    condition     = proxmox_container.dns.status == "running"
    error_message = "The container is ${proxmox_container.dns.status}, not running."
  }
}

# A third server is created from a new image. The existing servers are not replaced.
run "another_image" {
  variables {
    servers = { a = 20, b = 40, c = 20 }
    before  = run.two_servers.vmids
    image = {
      url       = "https://images.example.com/debian-13-2.qcow2"
      checksum  = "sha256:ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"
      file_name = "debian-13-2.qcow2"
    }
  }

  assert {
    condition     = output.vmids["a"] == var.before["a"] && length(output.vmids) == 3
    error_message = "A server was replaced."
  }

  assert {
    condition     = proxmox_image.server.volume_id == "terraform-images:import/debian-13-2.qcow2"
    error_message = "The image is ${proxmox_image.server.volume_id}, not debian-13-2.qcow2."
  }
}
