output "size_gib" {
  value = provider::proxmox::gib("512M") # 0.5
}
