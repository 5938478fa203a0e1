# Example: Log in for another provider or a script

variable "password" {
  type      = string
  ephemeral = true
}

ephemeral "proxmox_ticket" "operator" {
  username = "operator@pve"
  password = var.password
}

# This local is ephemeral like the ticket: use it in a provider block, a write-only
# attribute or a provisioner.
locals {
  cookie = "PVEAuthCookie=${urlencode(ephemeral.proxmox_ticket.operator.ticket)}"
}
