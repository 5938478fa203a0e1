# By scope, with a tag if only tagged rules are managed.
terraform import proxmox_firewall.web vm/20007
terraform import proxmox_firewall.node node/pve1
terraform import proxmox_firewall.monitoring security_group/monitoring
terraform import proxmox_firewall.cluster cluster:terraform-admins
