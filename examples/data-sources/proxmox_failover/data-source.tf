# Example: Warn of guests that would not survive the failure of their node

data "proxmox_failover" "all" {
  max_lag = "30m"
}

check "failover" {
  assert {
    condition     = data.proxmox_failover.all.safe
    error_message = join("\n", data.proxmox_failover.all.problems)
  }
}
