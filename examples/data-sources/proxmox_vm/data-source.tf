# Example: Look up a VM

# Finds any VM, managed or not, by vmid, name or uid (the id in the ownership
# marker in a managed guest's notes).
data "proxmox_vm" "router" {
  name = "router"
}

# Example: Read the settings that a clone inherited

# Settings inherited from the template are null in the resource, but not in the data source.
resource "proxmox_vm" "web" {
  name     = "web-1"
  template = 9000
}

data "proxmox_vm" "web" {
  vmid = proxmox_vm.web.vmid
}

output "web" {
  value = {
    cpu_type = data.proxmox_vm.web.cpu.type
    disks    = { for slot, disk in data.proxmox_vm.web.disks : slot => disk.size_gib }
  }
}
