# Step 0 creates the guests, 1 reinstalls or restores them, 2 adds late lines, and 3 deletes lines.
variable "step" {
  type    = number
  default = 0
}

variable "backups" {
  type    = string
  default = "{}"
}

locals {
  backups = jsondecode(var.backups)
  first   = var.step == 0
  last    = var.step == 3
  between = !local.first && !local.last

  vms = {
    git-revert     = { vmid = 20001, template = local.between ? 9011 : 9010, uefi = local.between, efi = local.between }
    tidy           = { vmid = 20002, template = local.first ? 9010 : 9011, uefi = local.between, efi = !local.first }
    late-line      = { vmid = 20003, template = local.first ? 9010 : 9011, uefi = var.step == 2, efi = var.step > 1 }
    same-commit    = { vmid = 20004, template = local.last ? 9011 : 9010, uefi = !local.last, efi = true }
    vlan           = { vmid = 20005, template = local.first ? 9010 : 9011, uefi = !local.first, efi = !local.first, vlan = 40 }
    tidy-gone      = { vmid = 20006, template = local.first ? 9010 : 9012, uefi = local.between, efi = !local.first }
    recovered      = { vmid = 20007, template = 9010, from = var.step == 1 ? 20007 : 0, mib = 8192, vlan = 66 }
    recovered-gone = { vmid = 20008, template = 9012, from = var.step == 1 ? 20008 : 0, uefi = !local.last, mib = 8192 }
    foreign        = { vmid = 20009, template = 9010, from = 501, uefi = !local.last, vlan = 77 }
    pruned         = { vmid = 20010, from = 502, uefi = !local.last, vlan = 77 }
    rebuilt        = { vmid = 20011, template = 9013, uefi = !local.last, mib = 8192 }
    rebuilt-other  = { vmid = 20012, template = 9014, uefi = !local.last }
  }
}

resource "proxmox_vm" "each" {
  for_each = local.vms

  name            = each.key
  vmid            = each.value.vmid
  power           = "stopped"
  template        = try(each.value.template, null)
  restore_from    = try(local.backups[each.value.from], null)
  reinstall       = each.value.vmid < 20007 ? {} : null
  efi_disk        = try(each.value.efi, false) ? {} : null
  bios            = try(each.value.uefi, false) ? "ovmf" : null
  scsi_controller = try(each.value.uefi, false) ? "virtio-scsi-single" : null
  cpu             = try(each.value.uefi, false) ? { type = "x86-64-v3" } : null
  machine         = try(each.value.uefi, false) ? { type = "q35" } : null
  memory          = { mib = local.last ? null : try(each.value.mib, null) }
  network         = { net0 = { vlan = local.last ? null : try(each.value.vlan, null) } }
}

resource "proxmox_container" "recovered" {
  hostname     = "recovered-container"
  vmid         = 20020
  power        = "stopped"
  template     = "local:vztmpl/debian-13-standard_13.1-2_amd64.tar.zst"
  restore_from = var.step == 1 ? local.backups["20020"] : null
  root_volume  = { size_gib = 1, storage = "local-zfs" }
  tags         = local.last ? null : ["quarantine"]
  environment  = local.last ? ["A=1"] : ["A=1", "LICENSE=placeholder"]
}

resource "proxmox_container" "clone" {
  hostname    = "clone"
  vmid        = 20021
  power       = "stopped"
  clone_from  = 130
  environment = var.step == 2 ? ["MODE=debug"] : null
}
