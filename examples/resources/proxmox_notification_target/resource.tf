# Example: Send notifications by SMTP

variable "mail_password" {
  type      = string
  ephemeral = true
}

resource "proxmox_notification_target" "ops" {
  name = "ops"

  smtp = {
    server      = "mail.example.com"
    from        = "pve@example.com"
    to          = ["ops@example.com"]
    username    = "pve"
    password_wo = var.mail_password
  }
}

# Example: Call a webhook with a secret token

variable "chat_token" {
  type      = string
  ephemeral = true
}

resource "proxmox_notification_target" "chat" {
  name = "chat"

  webhook = {
    url    = "https://chat.example.com/api/messages"
    method = "post"
    body   = "{\"title\": {{ json title }}, \"text\": {{ json message }}}"
    headers = {
      Content-Type  = "application/json"
      Authorization = "Bearer {{ secrets.token }}"
    }
    secrets_wo         = { token = var.chat_token }
    secrets_wo_version = 1
  }
}
