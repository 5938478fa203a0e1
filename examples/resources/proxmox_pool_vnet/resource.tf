# Example: Let the users of a pool use a VNet

# If this configuration also creates the VNet, name its proxmox_sdn_apply in depends_on.
resource "proxmox_pool_vnet" "web" {
  pool = "terraform"
  vnet = "web"
}
