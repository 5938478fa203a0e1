package vm

import (
	"fmt"

	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// checkUnused repeats the check of [vmplan.vmDraft.checkAttach] right before the change.
func checkUnused(config *guestconfig.Config, slot, volume string) error {
	for _, disk := range config.Unused() {
		if disk.Volume == volume {
			return nil
		}
	}
	return fmt.Errorf("%s cannot be attached as %s: it is not an unused volume of the VM", volume, slot)
}
