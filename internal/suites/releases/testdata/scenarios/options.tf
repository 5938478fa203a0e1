resource "proxmox_cluster_options" "this" {
  keyboard = "de"
}
