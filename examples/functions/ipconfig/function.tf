resource "proxmox_vm" "static" {
  name     = "static-1"
  template = 9000
  cloud_init = {
    # { ipv4 = { address = "10.0.0.5/24", gateway = "10.0.0.1" }, ipv6 = { method = "auto" } }
    interfaces = { net0 = provider::proxmox::ipconfig("ip=10.0.0.5/24,gw=10.0.0.1,ip6=auto") }
  }
}
