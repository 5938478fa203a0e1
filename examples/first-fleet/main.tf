# From nothing to a working fleet in one apply: a cloud image, a template with the guest agent in
# it, three VMs, their addresses and SSH host keys, and an Ansible inventory. Nothing uses SSH.
#
# docs/guides/first-fleet.md explains each step, and the token that it needs.

terraform {
  required_providers {
    proxmox = { source = "holdfast/proxmox" }
  }
}

variable "image" {
  description = "A cloud image with cloud-init, and its checksum."
  type        = object({ url = string, checksum = string })
}

variable "ssh_keys" {
  description = "The SSH public keys of the user ops."
  type        = list(string)
}

resource "proxmox_image" "debian" {
  storage  = "terraform-images"
  content  = "import"
  url      = var.image.url
  checksum = var.image.checksum
}

variable "cpu_type" {
  description = "The CPU type of a new template, which its clones inherit. Defaults to x86-64-v2 on x86 nodes. x86-64-v2-AES encrypts faster, if all nodes have AES."
  type        = string
  default     = null
}

resource "proxmox_template" "debian" {
  name = "debian"

  cpu        = { type = var.cpu_type }
  memory     = { mib = 1024 }
  disks      = { scsi0 = { import_from = proxmox_image.debian.volume_id, size_gib = 8 } }
  network    = { net0 = {} }
  serial     = { serial0 = {} }
  agent      = { enabled = true }
  cloud_init = {}

  customize = {
    storage   = "terraform-seeds"
    user_data = <<-EOT
      #cloud-config
      users: [] # each clone creates its own
      package_upgrade: true
      packages: [qemu-guest-agent]
    EOT
  }

  # An existing template keeps its CPU. Remove ignore_changes to edit cpu.
  lifecycle { ignore_changes = [cpu] }
}

resource "proxmox_vm" "web" {
  for_each = toset(["web-1", "web-2", "web-3"])

  name     = each.key
  template = proxmox_template.debian.vmid
  wait_for = "addresses"

  cloud_init = {
    user       = "ops"
    ssh_keys   = var.ssh_keys
    interfaces = { net0 = { ipv4 = { method = "dhcp" } } }
  }

  # Keep the VMs and their template until a new template is built.
  lifecycle { create_before_destroy = true }
}

data "proxmox_guest_file" "host_key" {
  for_each = proxmox_vm.web

  vmid = each.value.vmid
  path = "/etc/ssh/ssh_host_ed25519_key.pub"
  wait = true # until cloud-init has written it
}

output "known_hosts" {
  description = "A known_hosts file, so that the first connection is verified too."
  value = join("", [
    for name, vm in proxmox_vm.web : "${vm.ipv4_address} ${nonsensitive(data.proxmox_guest_file.host_key[name].content)}"
  ])
}

output "inventory" {
  description = "An Ansible inventory."
  value = yamlencode({
    web = {
      hosts = { for name, vm in proxmox_vm.web : name => { ansible_host = vm.ipv4_address } }
      vars  = { ansible_user = "ops", ansible_ssh_common_args = "-o UserKnownHostsFile=known_hosts" }
    }
  })
}
