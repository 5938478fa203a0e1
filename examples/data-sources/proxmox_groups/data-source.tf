# Example: List all groups

data "proxmox_groups" "all" {}

output "groups" {
  value = keys(data.proxmox_groups.all.groups)
}
