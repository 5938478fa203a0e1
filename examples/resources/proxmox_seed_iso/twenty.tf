# Example: Keep secret user data out of the state

# Twenty workers, each with its own seed. The host name defaults to the VM's name.
variable "join_token" {
  type      = string
  ephemeral = true
}

resource "proxmox_vm" "worker" {
  for_each = { for n in range(1, 21) : format("worker-%02d", n) => n }

  name     = each.key
  template = 9000
  network  = { net0 = { bridge = "vmbr0" } }

  seed = {
    storage = "seeds"

    # Write-only: not stored in the plan or the state. Change user_data_wo_version to upload new user data.
    user_data_wo         = <<-EOT
      #cloud-config
      write_files:
        - path: /etc/worker/token
          permissions: "0600"
          content: ${var.join_token}
    EOT
    user_data_wo_version = 1
  }
}
