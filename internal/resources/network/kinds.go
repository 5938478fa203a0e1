// Package network has the resource for a node's network interfaces, an [objects.Kind].
package network

import "terraform-provider-proxmox/internal/engine/objects"

// Kinds lists the kinds of this package.
func Kinds() []*objects.Kind {
	return []*objects.Kind{
		&networkInterface,
	}
}
