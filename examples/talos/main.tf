# Kubernetes nodes of Talos Linux: no template and no cloud-config, but an image and each
# node's machine configuration.

terraform {
  required_providers {
    proxmox = { source = "holdfast/proxmox" }
  }
}

variable "image" {
  description = "The compressed disk image as factory.talos.dev serves it (nocloud-amd64.raw.xz), its checksum, and a name with the version, such as talos-1.11.5.raw."
  type        = object({ url = string, checksum = string, file_name = string })
}

variable "storage" {
  description = "Storages for the image (content import), for the machine configurations (content iso) and for the disks."
  type        = object({ images = string, seeds = string, disks = string })
}

variable "nodes" {
  description = "The machine configurations by the nodes' names, as talosctl gen config or the provider siderolabs/talos makes them."
  type        = map(string)
  sensitive   = true
}

resource "proxmox_image" "talos" {
  storage   = var.storage.images
  content   = "import"
  url       = var.image.url
  checksum  = var.image.checksum
  file_name = var.image.file_name

  # The provider downloads the image, unpacks it and uploads it.
  compression = one(regexall("(?:xz|zst|gz)$", var.image.url))
}

resource "proxmox_vm" "node" {
  for_each = nonsensitive(toset(keys(var.nodes)))

  name    = each.key
  storage = var.storage.disks
  os_type = "l26"

  cpu     = { cores = 2, type = "host" }
  memory  = { mib = 4096 }
  disks   = { scsi0 = { import_from = proxmox_image.talos.volume_id, size_gib = 20 } }
  network = { net0 = {} }
  seed    = { storage = var.storage.seeds, user_data = var.nodes[each.key] }

  # Upgrade Talos with talosctl upgrade: a new image must not replace the VM.
  lifecycle {
    ignore_changes = [disks["scsi0"].import_from]
  }
}

output "vmids" {
  description = "The nodes' ids."
  value       = { for name, vm in proxmox_vm.node : name => vm.vmid }
}
