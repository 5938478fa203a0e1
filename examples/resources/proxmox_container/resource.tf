# Example: Create a container with a data volume

resource "proxmox_container" "db" {
  hostname = "db-1"
  template = "local:vztmpl/debian-13-standard_13.1-2_amd64.tar.zst"
  cpu      = { cores = 2 }
  memory   = { mib = 1024, swap_mib = 512 }

  root_volume = { storage = "local-lvm", size_gib = 8 }
  mount_points = {
    mp0 = { storage = "local-lvm", size_gib = 100, path = "/var/lib/postgresql" }
  }

  network  = { net0 = { name = "eth0", bridge = "vmbr0", ipv4 = { method = "dhcp" } } }
  wait_for = "addresses" # also after a restart, and for longer than two minutes

  # Changing the template rebuilds the root volume and keeps mp0 with its data.
  # Without reinstall, that change would leave the container as it is.
  reinstall = {}
}

output "address" {
  value = proxmox_container.db.ipv4_address
}

output "not_backed_up" {
  value = [for slot, mount in proxmox_container.db.mount_points : slot if mount.in_backup == false]
}
