// Package generated tests that the provider accepts all that it writes: whatever Proxmox VE can
// hold, the configuration that is generated for its import is valid and plans empty.
package generated
