# Example: Set datacenter options

# All other options stay as they are.
resource "proxmox_cluster_options" "this" {
  keyboard  = "de"
  migration = { network = "10.0.0.0/24" }
  tag_style = {
    shape     = "full"
    color_map = ["prod:ff0000:ffffff", "dev:00ff00"]
  }
}
