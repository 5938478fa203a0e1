# Example: List the nodes of each directory mapping

data "proxmox_directory_mappings" "all" {}

output "directory_nodes" {
  value = { for name, mapping in data.proxmox_directory_mappings.all.directory_mappings : name => mapping.directories[*].node }
}
