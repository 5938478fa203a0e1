# Example: Migrate a VM to another node

resource "proxmox_vm" "web" {
  name          = "web-1"
  template      = 9000
  allowed_nodes = ["pve1", "pve2"]
}

# terraform apply -invoke=action.proxmox_migrate.web
action "proxmox_migrate" "web" {
  config {
    vmid = proxmox_vm.web.vmid
    node = "pve2"
  }
}
