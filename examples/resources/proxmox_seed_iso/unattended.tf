# Example: Answer files for installers
# Put such an image into a second CD-ROM drive, beside the installation media.
resource "proxmox_seed_iso" "kickstart" {
  storage = "seeds"
  label   = "OEMDRV" # Anaconda reads ks.cfg from a volume with this label.
  files = {
    "ks.cfg" = <<-EOT
      text
      clearpart --all --initlabel
      autopart
      reboot
    EOT
  }
}

resource "proxmox_seed_iso" "windows" {
  storage = "seeds"
  label   = "UNATTEND"

  # An answer file usually has a password, so keep it out of the state.
  files_wo_version = 1
  files_wo = {
    "autounattend.xml" = <<-EOT
      <?xml version="1.0" encoding="utf-8"?>
      <unattend xmlns="urn:schemas-microsoft-com:unattend"></unattend>
    EOT
  }
}
