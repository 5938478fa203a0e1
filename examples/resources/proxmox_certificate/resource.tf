# Example: Order a certificate with ACME

# The node renews the certificate automatically.
resource "proxmox_certificate" "pve1" {
  node = "pve1"
  acme = {
    domains = [{
      domain = "pve1.example.com"
      plugin = proxmox_acme_plugin.cloudflare.name
    }]
  }
}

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

# Example: Upload your own certificate

resource "proxmox_certificate" "pve2" {
  node = "pve2"
  uploaded = {
    certificate            = var.certificate # With its chain, in PEM.
    private_key_wo         = var.private_key
    private_key_wo_version = 1
  }
}

variable "certificate" {
  type = string
}

variable "private_key" {
  type      = string
  sensitive = true
  ephemeral = true
}
