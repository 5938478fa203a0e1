# Example: Extend a built-in role

data "proxmox_roles" "all" {}

# The privileges of the built-in role PVEAuditor, plus VM.Console.
resource "proxmox_role" "auditor" {
  name       = "Auditor"
  privileges = setunion(data.proxmox_roles.all.roles["PVEAuditor"].privileges, ["VM.Console"])
}
