# Example: List which ACME plugins are enabled

data "proxmox_acme_plugins" "all" {}

output "acme_plugins" {
  value = { for name, plugin in data.proxmox_acme_plugins.all.acme_plugins : name => plugin.enabled }
}
