output "tags" {
  value = provider::proxmox::split_list("web;prod") # ["web", "prod"]
}
