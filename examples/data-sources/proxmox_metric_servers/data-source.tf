# Example: List where metrics are sent

data "proxmox_metric_servers" "all" {}

output "metric_servers" {
  value = { for name, target in data.proxmox_metric_servers.all.metric_servers : name => "${target.server}:${target.port}" }
}
