# Proxmox VE drops the comment "0".
resource "proxmox_firewall" "f" {
  scope   = { security_group = "web" }
  foreign = true
  rules   = [{ direction = "in", action = "ACCEPT", comment = "0" }]
}
