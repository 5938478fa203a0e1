# Example: Clone a template

resource "proxmox_vm" "first" {
  name     = "first"
  template = 9000
  memory   = { mib = 1024 }
  disks    = { scsi0 = { size_gib = 20 } }
}

# Example: Clone a template, with cloud-init

variable "ssh_key" {
  type = string
}

data "proxmox_template" "debian" {
  name          = "debian-13"
  allow_missing = true # existing VMs can be planned while its node is down
}

resource "proxmox_vm" "web" {
  name        = "web-1"
  description = "Front end"
  template    = data.proxmox_template.debian.vmid
  tags        = ["web", "prod"]

  cpu    = { cores = 2, type = "host" }
  memory = { mib = 2048 }

  disks = {
    scsi0 = { size_gib = 20, discard = true, iothread = true } # the template's boot disk, grown
    scsi1 = { size_gib = 50, storage = "shared-nfs", backup = false }
  }

  network = {
    net0 = { bridge = "vmbr0", vlan = 20, firewall = true }
  }

  cloud_init = {
    user     = "ops"
    ssh_keys = [var.ssh_key]
    dns      = { servers = ["10.0.0.1"], domain = "example.com" }
    interfaces = {
      net0 = {
        ipv4 = { address = "10.0.0.11/24", gateway = "10.0.0.1" }
        ipv6 = { method = "auto" }
      }
    }
  }

  agent    = { enabled = true }
  wait_for = "agent"
  on_boot  = true
  reboot   = "auto" # reboot when a change requires it; the plan warns first
  stop     = { shutdown_timeout = "5m" }

  timeouts = { create = "15m" }
}

output "web" {
  value = {
    vmid    = proxmox_vm.web.vmid
    node    = proxmox_vm.web.node
    address = proxmox_vm.web.ipv4_address
  }
}

# Example: Create a VM from a cloud image

# Without a template: the disk is a copy of a cloud image.
resource "proxmox_vm" "image" {
  name = "image-1"
  node = "pve1"

  disks   = { scsi0 = { import_from = "local:import/debian-13-genericcloud-amd64.qcow2", size_gib = 20, storage = "local-lvm" } }
  network = { net0 = { bridge = "vmbr0" } }
  serial  = { serial0 = {} }

  cloud_init = {
    user       = "ops"
    ssh_keys   = [var.ssh_key]
    interfaces = { net0 = { ipv4 = { method = "dhcp" } } }
  }
}

# Example: Windows 11 with UEFI and a TPM

# The VM boots the installer while its disk is blank, if you press a key at its console
# when it asks. Setup finds the disk and the network with the VirtIO drivers in the second drive.
resource "proxmox_vm" "desktop" {
  name    = "desktop-1"
  storage = "local-lvm"

  boot_order = ["scsi0", "ide0"]
  cdrom = {
    ide0 = { volume_id = "local:iso/windows-11.iso" }
    ide1 = { volume_id = "local:iso/virtio-win.iso" }
  }
  network = { net0 = { bridge = "vmbr0" } }

  os_type    = "win11" # brings UEFI, q35 and a TPM
  efi_disk   = { pre_enrolled_keys = true, ms_cert = "2023k" }
  cpu        = { cores = 4, type = "host", limit = 3.5 }
  memory     = { mib = 8192, balloon_mib = 4096 }
  protection = true

  disks = {
    scsi0 = {
      size_gib  = 64
      discard   = true
      ssd       = true
      cache     = "writeback"
      limits    = { iops_read = 2000, iops_write = 1000 }
      replicate = false
    }
  }

  vga      = { type = "virtio", memory_mib = 64, clipboard = "vnc" }
  audio    = { device = "ich9-intel-hda" }
  usb      = { usb0 = { host = "spice" } }
  rng      = { source = "/dev/urandom" }
  watchdog = { model = "i6300esb", action = "reset" }
  startup  = { order = 2, up_seconds = 30 }
}

# Example: High availability with replication

# The VM's ZFS disk is replicated to pve2. If pve1 fails, HA starts the VM on pve2.
resource "proxmox_vm" "available" {
  name          = "available-1"
  template      = data.proxmox_template.debian.vmid
  node          = "pve1"
  allowed_nodes = ["pve1", "pve2"]
  storage       = "local-zfs"

  # On ZFS, the cloud-init drive would delay that start by five minutes.
  cloud_init = { drive_storage = "shared-nfs" }

  ha          = { max_restart = 2 }
  replication = { pve2 = { schedule = "*/5" } }
}

# HA does not know where the replicas are. This rule keeps the VM on the nodes that have its disk.
resource "proxmox_ha_rule" "available" {
  name   = "available"
  guests = [proxmox_vm.available.vmid]
  nodes  = { pve1 = 1, pve2 = 1 }
  strict = true
}
