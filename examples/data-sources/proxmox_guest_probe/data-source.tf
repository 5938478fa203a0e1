# Example: Check that a service runs in a VM

data "proxmox_guest_probe" "erp" {
  vmid    = 20007
  service = "postgresql"
}

check "erp" {
  assert {
    condition     = coalesce(data.proxmox_guest_probe.erp.service_active, false)
    error_message = "PostgreSQL is not running, or its state could not be read."
  }
}
