# Example: Create nested pools

resource "proxmox_pool" "prod" {
  name    = "prod"
  comment = "What customers see"
}

# A nested pool. A guest joins it with pool = proxmox_pool.web.name
resource "proxmox_pool" "web" {
  name = "${proxmox_pool.prod.name}/web"
}
