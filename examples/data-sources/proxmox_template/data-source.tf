# Example: Find a template by name, VMID or tags

# By name. The lookup fails if no template or more than one has the name.
data "proxmox_template" "debian" {
  name = "debian-13"
}

# By VMID.
data "proxmox_template" "ubuntu" {
  vmid = 9001
}

# By tags: the newest template that has both tags.
data "proxmox_template" "latest" {
  with_tags   = ["debian", "golden"]
  most_recent = true
}

# Example: Clone a template and grow the boot disk

resource "proxmox_vm" "web" {
  name     = "web-1"
  template = data.proxmox_template.debian.vmid

  # boot_disk is the slot of the template's boot disk, such as scsi0.
  disks = {
    (data.proxmox_template.debian.boot_disk) = { size_gib = 20 }
  }
}
