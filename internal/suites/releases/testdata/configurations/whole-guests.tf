# An output may hold a whole guest without being sensitive.
resource "proxmox_vm" "a" {
  name       = "a"
  template   = 9000
  network    = { net0 = { bridge = "vmbr0" } }
  disks      = { scsi0 = { size_gib = 20 } }
  cloud_init = { user = "ops" }
}

resource "proxmox_container" "c" {
  hostname     = "c"
  template     = "local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"
  root_volume  = { storage = "local-lvm", size_gib = 1 }
  mount_points = { mp0 = { storage = "local-lvm", size_gib = 1, path = "/data" } }
  network      = { net0 = { bridge = "vmbr0", ipv4 = { method = "dhcp" } } }
}

output "vm" { value = proxmox_vm.a }
output "container" { value = proxmox_container.c }
