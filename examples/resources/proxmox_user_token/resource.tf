# Example: Create and rotate an API token

resource "proxmox_user" "ci" {
  user_id = "ci@pve"
  comment = "Builds and deploys"
}

resource "proxmox_user_token" "deploy" {
  depends_on = [proxmox_user.ci]

  user_id     = "ci@pve"
  name        = "deploy"
  rotate_when = "2027" # Changing this rotates the secret.
}

output "deploy_secret" {
  value     = proxmox_user_token.deploy.secret
  sensitive = true
}
