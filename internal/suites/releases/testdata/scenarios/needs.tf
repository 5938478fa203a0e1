# Each need replaces the VM with one that depends on something which the node does not list during the plan.
variable "need" {
  default = ""
}

resource "proxmox_vm" "web" {
  name     = "web"
  vmid     = 20000
  template = var.need == "" ? 9000 : 9001
  pci      = var.need == "mapping" ? { hostpci0 = { mapping = "gpu" } } : null
  network  = var.need == "trunks" ? { net0 = { bridge = "vmbr0", trunks = ["10"] } } : null
}
