# Write-only attributes with and without a sensitive value, and what an update would trigger.
variable "password" {
  type      = string
  sensitive = true
}

resource "proxmox_vm" "a" {
  for_each = { plain = null, secret = var.password }

  name       = each.key
  template   = 9000
  cloud_init = { user = "ops", password_wo = each.value, password_wo_version = each.key == "secret" ? 1 : null }
}

resource "proxmox_container" "c" {
  count = 1

  hostname    = "c"
  template    = "local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"
  root_volume = { storage = "local-lvm", size_gib = 1 }
}

resource "terraform_data" "provision" {
  lifecycle { replace_triggered_by = [proxmox_vm.a, proxmox_container.c] }
}
