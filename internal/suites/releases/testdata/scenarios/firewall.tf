resource "proxmox_firewall" "web" {
  scope   = { security_group = "web" }
  foreign = true
  rules   = [{ direction = "in", action = "ACCEPT", protocol = "tcp", destination_port = "443" }]
}
