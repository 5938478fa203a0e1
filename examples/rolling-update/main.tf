# Rolls a new image out to two kinds of VMs in one apply:
#
# - web servers are reinstalled in place, one at a time, and keep their VMID, MAC address, firewall
#   and data disk. If the first does not come up, it gets its old disk back, and the rollout stops;
# - the database server is replaced, and its data is kept on a separate proxmox_volume.
#
# The provider needs vmid_range, and a default node and bridge.

terraform {
  required_providers {
    proxmox = { source = "holdfast/proxmox" }
  }
}

variable "image" {
  description = "A cloud image that has the guest agent, with its checksum. Give each release a file name of its own."
  type        = object({ url = string, checksum = string, file_name = string })
}

variable "cpu_type" {
  description = "The CPU type of new VMs. Rocky Linux and AlmaLinux 10 need x86-64-v3. Defaults to x86-64-v2 on x86 nodes. x86-64-v2-AES encrypts faster, if all nodes have AES."
  type        = string
  default     = null
}

variable "storage" {
  description = "The storages for images (content import) and for disks."
  type        = object({ images = string, disks = string })
}

variable "web_servers" {
  description = "The names of the web servers."
  type        = set(string)
}

data "proxmox_nodes" "all" {}

resource "proxmox_image" "os" {
  storage   = var.storage.images
  content   = "import"
  url       = var.image.url
  checksum  = var.image.checksum
  file_name = var.image.file_name
}

resource "proxmox_vm" "web" {
  for_each = var.web_servers

  name    = each.key
  storage = var.storage.disks
  cpu     = { type = var.cpu_type }
  disks = {
    scsi0 = { import_from = proxmox_image.os.volume_id, size_gib = 20 }
    scsi1 = { size_gib = 10 }
  }
  network    = { net0 = { firewall = true } }
  cloud_init = { interfaces = { net0 = { ipv4 = { method = "dhcp" } } } }

  agent    = { enabled = true }
  wait_for = "cloud-init"

  reinstall      = { rollback = true }
  rolling_update = { group = "web" }

  # Placement skips the nodes that cannot read the image.
  allowed_nodes = keys(data.proxmox_nodes.all.nodes)
  placement     = "spread"
  anti_affinity = "web"

  # An existing VM keeps its CPU. Remove ignore_changes to edit cpu.
  lifecycle { ignore_changes = [cpu] }
}

resource "proxmox_firewall" "web" {
  for_each = proxmox_vm.web

  scope   = { vm = each.value.vmid }
  options = { enabled = true, policy_in = "DROP" }
  rules   = [{ direction = "in", action = "ACCEPT", macro = "HTTPS" }]
}

resource "proxmox_volume" "database" {
  name     = "database"
  storage  = var.storage.disks
  size_gib = 50
}

resource "proxmox_vm" "database" {
  name    = "database"
  replace = "auto"
  storage = var.storage.disks
  cpu     = { type = var.cpu_type }
  disks = {
    scsi0 = { import_from = proxmox_image.os.volume_id, size_gib = 20 }
    scsi1 = { volume = proxmox_volume.database.volume_id }
  }
  network    = { net0 = {} }
  cloud_init = { interfaces = { net0 = { ipv4 = { method = "dhcp" } } } }

  # An existing VM keeps its CPU. Remove ignore_changes to edit cpu.
  lifecycle { ignore_changes = [cpu] }
}

output "vms" {
  description = "The uid, MAC address, system disk and data disk of each VM, by name."
  value = {
    for name, vm in merge(proxmox_vm.web, { database = proxmox_vm.database }) :
    name => { uid = vm.uid, mac = vm.addresses.net0.mac, system = vm.devices.scsi0, data = vm.devices.scsi1 }
  }
}
