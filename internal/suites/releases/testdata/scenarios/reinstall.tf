variable "trigger" {
  default = "1"
}

variable "timeout" {
  default = "30m"
}

resource "proxmox_vm" "web" {
  name            = "web"
  vmid            = 20000
  template        = 9000
  storage         = "local-zfs" # Its fingerprints have no time, so a replay repeats them.
  wait_for        = "agent"
  on_wait_timeout = "fail"
  reinstall       = { trigger = var.trigger }
  timeouts        = { update = var.timeout }
}
