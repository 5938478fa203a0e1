# Example: Download a cloud image

# The node downloads and verifies it. Take url and checksum from the vendor's page.
resource "proxmox_image" "debian" {
  storage   = "local"
  content   = "import"
  file_name = "debian-13-20251117.qcow2"
  url       = "https://images.example.com/debian-13-genericcloud-amd64-20251117.qcow2"
  checksum  = "sha512:3d764d7abc901da039c1ec1549027fe90054011d65e55cf7f9d7061c5bcb57350de3f380de96fd8584fa422a12936451bb35526919d0cfa87e0ba9a3b63efccb"

  # Download a new image before the old one is deleted. Each needs a different file_name.
  lifecycle { create_before_destroy = true }
}

# Example: Attach an installer ISO

# The ISO is downloaded, then inserted into the VM's CD-ROM drive.
resource "proxmox_image" "talos" {
  storage   = "local"
  content   = "iso"
  file_name = "talos-1.11-metal-amd64.iso"
  url       = "https://images.example.com/talos-1.11-metal-amd64.iso"
  checksum  = "sha256:62e52adf4c20b14bfc01991097457c67f818554676bfe941a95a76dcfe2ff233"
}

resource "proxmox_vm" "talos" {
  name    = "talos-1"
  cpu     = { cores = 2 }
  memory  = { mib = 4096 }
  disks   = { scsi0 = { storage = "local-lvm", size_gib = 20 } }
  cdrom   = { ide0 = { volume_id = proxmox_image.talos.volume_id } }
  network = { net0 = { bridge = "vmbr0" } }

  scsi_controller = "virtio-scsi-pci" # Talos advises against the default, virtio-scsi-single.
}

# Example: Download a container template

# The name is the part before the first underscore in `pveam available`. It selects the newest version.
resource "proxmox_image" "alpine" {
  storage   = "local"
  content   = "vztmpl"
  appliance = "alpine-3.22-default"
}

resource "proxmox_container" "dns" {
  hostname    = "dns-1"
  template    = proxmox_image.alpine.volume_id
  root_volume = { storage = "local-lvm", size_gib = 4 }
}
