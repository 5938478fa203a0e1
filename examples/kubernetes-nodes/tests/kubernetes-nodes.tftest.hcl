variables {
  cluster      = "k8s"
  template     = 9000
  storage      = "shared-nfs"
  seed_storage = "seeds"
  join_token   = "abcdef.0123456789abcdef"

  # The simulator's guests have no kubelet.
  ready_command = ["true"]
  pause         = "0s"
}

run "spread" {
  assert {
    condition     = length(distinct([for i in range(3) : output.placement["k8s-control-${i}"]])) == 3
    error_message = "Two members of the control plane share a node: ${jsonencode(output.placement)}"
  }
}

run "even" {
  command = plan

  variables {
    control_plane = 2
  }

  expect_failures = [var.control_plane]
}

run "more_workers" {
  variables {
    workers = 3
    before  = run.spread.placement
  }

  assert {
    condition     = length(output.placement) == 6 && output.placement["k8s-control-0"] == var.before["k8s-control-0"]
    error_message = "The control plane moved."
  }
}

run "larger_workers" {
  variables {
    workers = 3
    size    = { worker = { cores = 4, mib = 2048 } }
  }

  assert {
    condition     = alltrue([for vm in proxmox_vm.worker : vm.rolling_update.ready && length(vm.reboot_required) == 0])
    error_message = "A worker has not had its turn."
  }
}
