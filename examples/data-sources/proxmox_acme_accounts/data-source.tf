# Example: List the ACME accounts with their authorities

data "proxmox_acme_accounts" "all" {}

output "acme_directories" {
  value = { for name, account in data.proxmox_acme_accounts.all.acme_accounts : name => account.directory }
}
