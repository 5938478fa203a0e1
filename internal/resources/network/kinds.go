// Package network has the resources for a node's network interfaces. Each is a table that
// [objects] runs.
package network

import "terraform-provider-proxmox/internal/engine/objects"

// Kinds lists the kinds of this package.
func Kinds() []*objects.Kind {
	return []*objects.Kind{
		&networkInterface,
	}
}
