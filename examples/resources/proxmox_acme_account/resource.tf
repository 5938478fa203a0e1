# Example: Register a Let's Encrypt account

# Only root@pam, logged in with a password, can manage ACME accounts.
resource "proxmox_acme_account" "default" {
  name             = "default"
  contacts         = ["admin@example.com"]
  terms_of_service = "https://letsencrypt.org/documents/LE-SA-v1.5-February-24-2025.pdf"
}
