// Package ctplan plans and checks proxmox_container. It changes nothing in Proxmox VE.
package ctplan
