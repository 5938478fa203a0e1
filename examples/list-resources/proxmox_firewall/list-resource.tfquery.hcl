# The firewalls of managed guests.
list "proxmox_firewall" "guests" {
  provider = proxmox
}

# Also those of the cluster, its nodes and security groups.
list "proxmox_firewall" "all" {
  provider = proxmox

  config {
    foreign = true
  }
}
