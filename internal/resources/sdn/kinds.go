// Package sdn has the resources for SDN zones, VNets, subnets, controllers and fabrics. Each
// is an [objects.Kind].
package sdn

import "terraform-provider-proxmox/internal/engine/objects"

// Kinds lists the kinds of this package.
func Kinds() []*objects.Kind {
	return []*objects.Kind{
		&sdnController,
		&sdnFabric,
		&sdnFabricNode,
		&sdnSubnet,
		&sdnVNet,
		&sdnZone,
	}
}
