// Package destroying tests destroy, replacement and VMID allocation for VMs, containers and
// templates alike.
package destroying
