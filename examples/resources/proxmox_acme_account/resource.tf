# Example: Register a Let's Encrypt account

# Proxmox VE allows this only to root@pam, logged in with a password.
resource "proxmox_acme_account" "default" {
  name             = "default"
  contacts         = ["admin@example.com"]
  terms_of_service = "https://letsencrypt.org/documents/LE-SA-v1.5-February-24-2025.pdf"
}
