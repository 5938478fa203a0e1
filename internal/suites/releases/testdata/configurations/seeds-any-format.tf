# Seeds that are no cloud-config pass untouched, and a login becomes vendor data.
resource "proxmox_seed_iso" "ignition" {
  storage   = "seeds"
  user_data = jsonencode({ ignition = { version = "3.4.0" } })
}

resource "proxmox_seed_iso" "talos" {
  storage   = "seeds"
  user_data = "version: v1alpha1\nmachine: { type: worker }\n"
}

resource "proxmox_seed_iso" "base64" {
  storage          = "seeds"
  user_data_base64 = base64encode("#!/bin/sh\necho hello\n")
}

resource "proxmox_seed_iso" "login" {
  storage   = "seeds"
  host_name = "login"
  user      = "ops"
  ssh_keys  = ["ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f ops"]
}
