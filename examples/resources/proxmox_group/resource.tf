# Example: Create a group

resource "proxmox_group" "operators" {
  name    = "operators"
  comment = "Who is called at night"
}
