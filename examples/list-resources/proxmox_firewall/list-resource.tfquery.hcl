# The firewalls of managed guests.
list "proxmox_firewall" "guests" {
  provider = proxmox
}

# Also the cluster firewall, the node firewalls and the security groups.
list "proxmox_firewall" "all" {
  provider = proxmox

  config {
    foreign = true
  }
}
