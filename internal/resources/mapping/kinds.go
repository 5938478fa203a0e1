// Package mapping has the resources for PCI, USB and directory mappings. Each is an [objects.Kind].
package mapping

import "terraform-provider-proxmox/internal/engine/objects"

// Kinds lists the kinds of this package.
func Kinds() []*objects.Kind {
	return []*objects.Kind{
		&directoryMapping,
		&pciMapping,
		&usbMapping,
	}
}
