output "startup" {
  value = provider::proxmox::startup("order=2,up=30") # { order = 2, up_seconds = 30 }
}
