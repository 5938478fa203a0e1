variable "template" {
  default = 9000
}

resource "proxmox_vm" "web" {
  for_each = {
    intel = { vmid = 20000, cpu = "Cascadelake-Server", vlan = null }
    amd   = { vmid = 20001, cpu = "EPYC-Rome", vlan = 20 }
  }
  name     = each.key
  vmid     = each.value.vmid
  template = var.template
  cpu      = { type = each.value.cpu }
  network  = { net0 = { bridge = "vmbr1", vlan = each.value.vlan } }
}
