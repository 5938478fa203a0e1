# Example: Build a template from a cloud image

# The provider block must set the VMID range for templates:
#   template_range = { first = 9000, last = 9099 }

resource "proxmox_template" "debian" {
  name    = "debian-13"
  storage = "local-lvm"

  disks      = { scsi0 = { import_from = "local:import/debian-13-genericcloud-amd64.qcow2" } }
  network    = { net0 = { bridge = "vmbr0" } }
  serial     = { serial0 = {} }
  agent      = { enabled = true }
  cloud_init = {} # adds the drive; each clone sets its content
  tags       = ["golden"]

  # Create the new template before the old one is destroyed.
  lifecycle { create_before_destroy = true }
}

# Example: Install the guest agent in the template

resource "proxmox_template" "with_agent" {
  name    = "debian-13-agent"
  storage = "local-lvm"

  disks      = { scsi0 = { import_from = "local:import/debian-13-genericcloud-amd64.qcow2" } }
  network    = { net0 = { bridge = "vmbr0" } }
  serial     = { serial0 = {} }
  agent      = { enabled = true }
  cloud_init = {}

  customize = {
    storage   = "terraform-seeds"
    user_data = <<-EOT
      #cloud-config
      packages: [qemu-guest-agent]
    EOT
  }
}

# Example: Clone the template

resource "proxmox_vm" "web" {
  name     = "web-1"
  template = proxmox_template.debian.vmid
  disks    = { scsi0 = { size_gib = 20 } }
}
