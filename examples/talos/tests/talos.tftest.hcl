variables {
  storage = { images = "terraform-images", seeds = "seeds", disks = "local-lvm" }
  nodes = {
    control-1 = "version: v1alpha1\nmachine: { type: controlplane }\n"
    worker-1  = "version: v1alpha1\nmachine: { type: worker }\n"
  }

  # The node downloads an image that is not compressed, and pvelab simulates that without a network.
  image = {
    url       = "https://images.example.com/nocloud-amd64.raw"
    checksum  = "sha256:ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"
    file_name = "talos-1.11.5.raw"
  }
}

run "compressed" {
  command = plan

  # The provider's own plan would read the first bytes from the URL.
  override_resource { target = proxmox_image.talos }
  plan_options { target = [proxmox_image.talos] }

  variables {
    image = {
      url       = "https://images.example.com/nocloud-amd64.raw.xz"
      checksum  = "sha256:ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"
      file_name = "talos-1.11.5.raw"
    }
  }

  assert {
    condition     = proxmox_image.talos.compression == "xz"
    error_message = "The image would not be unpacked."
  }
}

run "two_nodes" {
  assert {
    condition     = alltrue([for vm in proxmox_vm.node : vm.status == "running" && strcontains(vm.devices.scsi0, "size=20G")])
    error_message = "A node is not running, or its disk is not 20 GiB."
  }

  assert {
    condition     = proxmox_vm.node["control-1"].seed.volume_id != proxmox_vm.node["worker-1"].seed.volume_id
    error_message = "The two nodes share a seed ISO, and so have the same machine configuration."
  }
}

# A third node leaves the others as they are.
run "third_node" {
  variables {
    nodes = {
      control-1 = "version: v1alpha1\nmachine: { type: controlplane }\n"
      worker-1  = "version: v1alpha1\nmachine: { type: worker }\n"
      worker-2  = "version: v1alpha1\nmachine: { type: worker }\n"
    }
    before = run.two_nodes.vmids
  }

  assert {
    condition     = length(output.vmids) == 3 && output.vmids["worker-1"] == var.before["worker-1"]
    error_message = "A node was replaced."
  }
}
