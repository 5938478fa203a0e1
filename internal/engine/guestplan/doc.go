// Package guestplan plans a VM, container or template, and records the decision for its apply. It changes
// nothing in Proxmox VE. [Plan] has the steps in their order.
package guestplan
