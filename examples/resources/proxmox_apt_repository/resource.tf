# Example: Switch to the no-subscription repository

# This repository needs no subscription key.
resource "proxmox_apt_repository" "no_subscription" {
  node   = "pve1"
  handle = "no-subscription"
}

resource "proxmox_apt_repository" "enterprise" {
  node    = "pve1"
  handle  = "enterprise"
  enabled = false
}
