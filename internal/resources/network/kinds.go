// Package network has the resources for a node's network. proxmox_network_interface, an [objects.Kind], manages one
// interface, and is in the files network_*.go. proxmox_node_network changes several in one reload, and is in the
// files node_*.go. Both check and apply a change as a [networkEdit], which is in the files edit*.go.
package network

import "terraform-provider-proxmox/internal/engine/objects"

// Kinds lists the kinds of this package.
func Kinds() []*objects.Kind {
	return []*objects.Kind{
		singleInterface,
	}
}
