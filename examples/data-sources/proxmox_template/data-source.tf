# Example: Find a template by name, VMID or tags

# By name. The lookup fails if more than one template has the name.
data "proxmox_template" "debian" {
  name          = "debian-13"
  allow_missing = true # existing VMs can be planned while its node is down
}

# By VMID.
data "proxmox_template" "ubuntu" {
  vmid          = 9001
  allow_missing = true
}

# By tags: the newest template that has both tags.
data "proxmox_template" "latest" {
  with_tags     = ["debian", "golden"]
  most_recent   = true
  allow_missing = true
}

# Example: Clone a template and grow the boot disk

resource "proxmox_vm" "web" {
  name     = "web-1"
  template = data.proxmox_template.debian.vmid

  disks = { scsi0 = { size_gib = 20 } }
}

# The slot to write in disks. It is null while the template is missing, so it cannot be a key there.
output "boot_disk" {
  value = data.proxmox_template.debian.boot_disk
}
