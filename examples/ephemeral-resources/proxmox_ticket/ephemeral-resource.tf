# Example: Log in for another provider or a script

variable "password" {
  type      = string
  ephemeral = true
}

ephemeral "proxmox_ticket" "operator" {
  username = "operator@pve"
  password = var.password
}

# Ephemeral values can be used only in provider blocks, write-only attributes and
# provisioners.
locals {
  cookie = "PVEAuthCookie=${urlencode(ephemeral.proxmox_ticket.operator.ticket)}"
}
