package netmodel

import (
	"context"
	"maps"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// ReadPlanned returns the interfaces of a node with the changes that the run has planned so far, as far as they are known.
func ReadPlanned(ctx context.Context, client *proxmox.Client, node string) (Network, error) {
	config, err := client.View.NetworkConfig(ctx, node)
	if err != nil {
		return nil, err
	}
	network, planned := Of(config), client.View.PlannedInterfaces(node)
	for name, each := range planned {
		each = maps.Clone(each)
		each["exists"] = network[name]["exists"]
		network[name] = each
	}
	maps.DeleteFunc(network, func(name string, _ proxmox.Object) bool {
		return planned[name] == nil && run.Of(client.Facts).IsDestroyed(InterfaceID(node, name))
	})
	return network, nil
}

// InterfaceID identifies an interface in the records of a run.
func InterfaceID(node, name string) run.ResourceID {
	return run.ResourceID{Type: "network_interface", ID: node + "/" + name}
}
