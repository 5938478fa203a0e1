import {
  to = proxmox_cpu_model.fleet
  identity = {
    name = "fleet"
  }
}
