# Example: List all pools

data "proxmox_pools" "all" {}

output "pools" {
  value = { for name, pool in data.proxmox_pools.all.pools : name => pool.comment }
}
