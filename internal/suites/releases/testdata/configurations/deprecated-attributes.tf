# Deprecated attributes and inherited values keep what they reported.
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

output "vm" {
  value = {
    ipv4       = proxmox_vm.a.network["net0"].ipv4_addresses
    ipv6       = proxmox_vm.a.network["net0"].ipv6_addresses
    mac        = proxmox_vm.a.network["net0"].mac_address
    macs       = proxmox_vm.a.mac_addresses
    storage    = proxmox_vm.a.disks["scsi0"].storage
    memory     = proxmox_vm.a.memory.mib
  }
}

output "container" {
  value = {
    ipv4   = proxmox_container.c.network["net0"].ipv4_addresses
    ipv6   = proxmox_container.c.network["net0"].ipv6_addresses
    macs   = proxmox_container.c.mac_addresses
    volume = proxmox_container.c.mount_points["mp0"].volume
  }
}
