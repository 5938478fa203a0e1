# Example: Download a cloud image

# A cloud image, which the node downloads and verifies.
resource "proxmox_image" "debian" {
  storage   = "local"
  content   = "import"
  file_name = "debian-13-20251117.qcow2"
  url       = "https://images.example.com/debian-13-genericcloud-amd64-20251117.qcow2"
  checksum  = "sha512:cf83e1357eefb8bdf1542850d66d8007d620e4050b5715dc83f4a921d36ce9ce47d0d13c5d85f2b0ff8318d2877eec2f63b931bd47417a81a538327af927da3e"

  # Download a new image before the old one is deleted. Each needs a different file_name.
  lifecycle { create_before_destroy = true }
}

# Example: Attach an installer ISO

# The ISO is downloaded, then inserted into the VM's CD-ROM drive.
resource "proxmox_image" "talos" {
  storage  = "local"
  content  = "iso"
  url      = "https://images.example.com/talos-1.11-metal-amd64.iso"
  checksum = "sha256:e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"
}

resource "proxmox_vm" "talos" {
  name     = "talos-1"
  template = 9000
  cdrom    = { ide0 = { volume_id = proxmox_image.talos.volume_id } }
}

# Example: Download a container template

# `pveam available` lists the values for appliance.
resource "proxmox_image" "alpine" {
  storage   = "local"
  content   = "vztmpl"
  appliance = "alpine-3.22-default_20250617_amd64.tar.xz"
}

resource "proxmox_container" "dns" {
  hostname    = "dns-1"
  template    = proxmox_image.alpine.volume_id
  root_volume = { storage = "local-lvm", size_gib = 4 }
}
