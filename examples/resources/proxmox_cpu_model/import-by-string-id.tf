import {
  to = proxmox_cpu_model.fleet
  id = "fleet"
}
