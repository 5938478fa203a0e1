# Example: Use a DNS challenge with Cloudflare

resource "proxmox_acme_plugin" "cloudflare" {
  name = "cloudflare"
  dns = {
    api             = "cf"
    data_wo         = "CF_Token=${var.cloudflare_token}"
    data_wo_version = 1
  }
}

variable "cloudflare_token" {
  type      = string
  sensitive = true
  ephemeral = true
}
