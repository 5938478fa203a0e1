list "proxmox_cpu_model" "all" {
  provider = proxmox
}
