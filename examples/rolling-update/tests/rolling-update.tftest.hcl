variables {
  storage     = { images = "terraform-images", disks = "local-lvm" }
  web_servers = ["web-a", "web-b"]
}

run "first_image" {
  variables {
    image = {
      url       = "https://images.example.com/debian-13-1.qcow2"
      checksum  = "sha256:e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"
      file_name = "debian-13-1.qcow2"
    }
  }

  assert {
    condition     = startswith(output.vms.database.data, proxmox_volume.database.volume_id)
    error_message = "The database server's data disk is ${output.vms.database.data}, not the volume proxmox_volume.database."
  }
}

run "second_image" {
  variables {
    before = run.first_image.vms
    image = {
      url       = "https://images.example.com/debian-13-2.qcow2"
      checksum  = "sha256:ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"
      file_name = "debian-13-2.qcow2"
    }
  }

  assert {
    condition = alltrue([
      for name in var.web_servers :
      output.vms[name].uid == var.before[name].uid && output.vms[name].mac == var.before[name].mac && output.vms[name].system != var.before[name].system
    ])
    error_message = "A web server was replaced, or kept its system disk."
  }

  assert {
    condition     = output.vms.database.uid != var.before.database.uid
    error_message = "The database server was not replaced."
  }

  assert {
    condition     = alltrue([for name, vm in output.vms : vm.data == var.before[name].data])
    error_message = "A data disk has changed."
  }
}
