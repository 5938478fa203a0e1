package vm

import (
	"fmt"

	"terraform-provider-proxmox/internal/lifecycle/vmreinstall"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// describeKeptDisks tells what becomes of the old disks of a VM that is not ready. config may be nil.
func describeKeptDisks(vmid int, config *guestconfig.Config) string {
	kept := fmt.Sprintf("The old disks of VM %d are kept as unused disks. ", vmid)
	if config != nil && vmreinstall.LacksFingerprints(config) {
		return kept + "A later apply may not recognize them, because the token lacks Datastore.Audit on their storage, or the storage reports no fingerprint. " +
			"A revert then installs the former source again instead of bringing them back, and its plan says what to do with them."
	}
	return kept + "To get them back, revert the configuration and apply. They are deleted once a later apply finishes the reinstall."
}
