# Example: Log in with OpenID Connect

variable "client_key" {
  type      = string
  ephemeral = true
}

resource "proxmox_realm" "sso" {
  name    = "sso"
  comment = "Single sign-on"
  default = true

  openid = {
    issuer_url            = "https://id.example.com/realms/staff"
    client_id             = "proxmox"
    client_key_wo         = var.client_key
    client_key_wo_version = 1
    username_claim        = "email"
    autocreate            = true
  }
}

# Example: Log in with LDAP

resource "proxmox_realm" "directory" {
  name = "directory"

  ldap = {
    server    = "ldap.example.com"
    base_dn   = "ou=people,dc=example,dc=com"
    user_attr = "uid"
  }
}
