output "custom" {
  value = provider::proxmox::cicustom("user=local:snippets/web.yaml") # { user = "local:snippets/web.yaml" }
}
