# Example: Create a role

# May switch guests on and off and open their consoles, and nothing else.
resource "proxmox_role" "operator" {
  name       = "Operator"
  privileges = ["VM.Audit", "VM.Console", "VM.PowerMgmt"]
}
