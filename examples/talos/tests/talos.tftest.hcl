variables {
  storage = { images = "local", seeds = "seeds", disks = "local-lvm" }
  nodes = {
    control-1 = "version: v1alpha1\nmachine: { type: controlplane }\n"
    worker-1  = "version: v1alpha1\nmachine: { type: worker }\n"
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
