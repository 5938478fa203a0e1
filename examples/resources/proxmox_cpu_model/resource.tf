# Example: Give VMs a CPU that all nodes can provide

resource "proxmox_cpu_model" "fleet" {
  name           = "fleet"
  reported_model = "EPYC-Rome"
  flags          = ["+ibpb", "-xsaves"]
}

resource "proxmox_vm" "web" {
  name     = "web"
  template = 9000

  cpu = { type = proxmox_cpu_model.fleet.cpu_type }
}
