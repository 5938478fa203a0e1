# Seeds whose bytes depend on nothing random: a VM's has an instance id and a MAC address.
resource "proxmox_seed_iso" "minimal" {
  storage   = "seeds"
  host_name = "a"
  user_data = "#cloud-config\npackages: [git]\n"
}

resource "proxmox_seed_iso" "all_files" {
  storage     = "seeds"
  user_data   = "#cloud-config\r\nfqdn: büro.example.com\r\n"
  vendor_data = "#!/bin/sh\necho vendor\n"
  meta_data   = "instance-id: fixed\n"
  network_config = {
    version   = 2
    ethernets = { eth0 = { match = { macaddress = "bc:24:11:00:00:01" }, dhcp4 = true, mtu = 1400 } }
  }
}

resource "proxmox_seed_iso" "write_only" {
  storage              = "seeds"
  instance_id          = "fixed"
  user_data_wo         = "#cloud-config\nruncmd: [[touch, /joined]]\n"
  user_data_wo_version = 1
}

resource "proxmox_vm" "interfaces" {
  name     = "static"
  template = 9000
  power    = "stopped"
  network  = { net0 = { bridge = "vmbr0", mac_address = "BC:24:11:00:00:02" } }

  seed = {
    storage     = "seeds"
    instance_id = "fixed"
    interfaces  = { net0 = { ipv4 = { address = "10.0.0.11/24", gateway = "10.0.0.1" }, ipv6 = { method = "auto" } } }
    dns         = { servers = ["10.0.0.53"], domain = "example.com" }
  }
}
