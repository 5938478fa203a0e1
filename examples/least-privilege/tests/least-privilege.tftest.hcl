# Needs a limited token: with an administrator's, no privilege is missing.

variables {
  template = 9000
}

run "enough" {
  assert {
    condition     = contains(["proven", "inferred"], output.privileges["vm.create"])
    error_message = "The privileges for vm.create are ${output.privileges["vm.create"]}."
  }

  assert {
    condition     = proxmox_vm.this.pool == var.pool
    error_message = "The VM is in the pool ${proxmox_vm.this.pool}, not in the pool ${var.pool}."
  }
}

# The token may stop guests, but may not shut down nodes.
run "not_enough" {
  variables {
    also    = ["node.shutdown"]
    require = false
  }

  assert {
    condition     = output.privileges["node.shutdown"] == "missing" && !proxmox_connection.this.ready
    error_message = "Expected node.shutdown to be missing, and the connection not to be ready."
  }
}
