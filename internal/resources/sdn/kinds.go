// Package sdn has the resources for SDN zones, VNets, subnets and controllers. Each is an
// [objects.Kind].
package sdn

import "terraform-provider-proxmox/internal/engine/objects"

// Kinds lists the kinds of this package.
func Kinds() []*objects.Kind {
	return []*objects.Kind{
		&sdnController,
		&sdnSubnet,
		&sdnVNet,
		&sdnZone,
	}
}
