package vm

import (
	"strings"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
)

// bootKey is the configuration key of boot_order.
const bootKey = "boot"

// bootFromImage makes a new VM without a boot order boot from its imported disk, which PVE's own choice may leave
// out. values are its configuration.
func bootFromImage(values map[string]string, plan settings.Document) {
	if order, isDefault := vmmodel.FirstBootOrder(values, plan); values[bootKey] == "" && !isDefault {
		values[bootKey] = "order=" + strings.Join(order, ";")
	}
}
