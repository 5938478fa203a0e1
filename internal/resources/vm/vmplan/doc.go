// Package vmplan plans and checks proxmox_vm and proxmox_template. It changes nothing in Proxmox VE.
package vmplan
