terraform {
  required_providers {
    proxmox = { source = "holdfast/proxmox" }
  }
}

provider "proxmox" {
  endpoint           = "https://pve1.example.com"   # HTTPS only; the port defaults to 8006
  fallback_endpoints = ["https://pve2.example.com"] # the same cluster, tried in order
  token_id           = "terraform@pve!ci"
  token_secret_file  = "/run/secrets/pve-token" # read again after a 401 response
  ca_file            = "proxmox-ca.pem"

  vmid_range = { first = 20000, last = 20999 } # the VMIDs of managed guests

  defaults = {
    node    = "pve1"
    storage = "local-lvm"
    bridge  = "vmbr0"
    pool    = "terraform"
  }
}

# A full clone of the template 9000. Omitted settings are inherited from it.
resource "proxmox_vm" "web" {
  name     = "web-1"
  template = 9000
  memory   = { mib = 2048 }
  disks    = { scsi0 = { size_gib = 20 } } # the template's boot disk, grown
}
