package network

import (
	"context"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/netmodel"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// modelOf returns the interfaces with the devices of the VNets that are applied, and in a plan those that the run has
// planned. It adds an error if it cannot read them.
func (e *networkEdit) modelOf(ctx context.Context, l layout) netmodel.Network {
	sdn, _, err := netmodel.ReadSDN(ctx, e.data.Client)
	explain.AddError(e.diags, "read the SDN configuration", err)
	if !e.isApplying {
		sdn = sdn.Planned(e.data.Client)
	}
	return l.model().WithSDN(sdn, e.node)
}

// vitalInterfaces returns the interfaces with an address or a gateway through which the provider, its endpoint or
// corosync reaches a node, and the interfaces below them. It adds an error if it cannot find out.
func (e *networkEdit) vitalInterfaces(ctx context.Context, network proxmox.NetworkConfig) map[string]netmodel.VitalLink {
	vitals, err := netmodel.ReadVitals(ctx, e.data.Client, e.node)
	if err != nil {
		explain.AddError(e.diags, "find out how the provider and the cluster reach node "+e.node, err)
		return nil
	}
	found, model := map[string]netmodel.VitalLink{}, e.modelOf(ctx, layoutOf(network))
	for _, each := range withActiveAddresses(network) {
		own, isVital := vitals.LinkOn(model, each)
		if !isVital {
			continue
		}
		for _, name := range model.Below(each["iface"]) {
			link := own
			link.Why = each["iface"] + " has " + link.Why
			if name != each["iface"] {
				link.Why += ", and depends on " + name
			}
			found[name] = found[name].And(link)
		}
	}
	return found
}

// withActiveAddresses returns the interfaces, and again those with an address that a pending change removes, because the node still has it.
func withActiveAddresses(network proxmox.NetworkConfig) []proxmox.Object {
	all := slices.Clone(network.Interfaces)
	for _, change := range pendingChanges(network) {
		for _, line := range change.removed {
			cidr, isAddress := strings.CutPrefix(line, "address ")
			if !isAddress {
				continue
			}
			address, _, _ := strings.Cut(cidr, "/")
			for _, owner := range change.owners {
				all = append(all, proxmox.Object{"iface": owner, "cidr": address + "/32"})
			}
		}
	}
	return all
}
