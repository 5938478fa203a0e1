package network

import (
	"context"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/netmodel"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// riskOf returns the summary of an error about a link.
func riskOf(link netmodel.VitalLink, node string) string {
	if link.IsCorosync {
		return "This network change may cut node " + node + " off from its cluster"
	}
	return "This network change may cut the provider off from node " + node
}

// vitalInterfaces returns the interfaces with an address through which the provider, its endpoint or corosync reaches
// a node, and the interfaces below them. It adds an error if it cannot find out.
func (e *networkEdit) vitalInterfaces(ctx context.Context, network proxmox.NetworkConfig) map[string]netmodel.VitalLink {
	addresses, err := netmodel.VitalAddresses(ctx, e.data.Client, e.node)
	if err != nil {
		explain.AddError(e.diags, "find out how the provider and the cluster reach node "+e.node, err)
		return nil
	}
	found, model := map[string]netmodel.VitalLink{}, netmodel.Of(network)
	for _, each := range withActiveAddresses(network) {
		own, isVital := netmodel.LinkOn(each, addresses)
		if !isVital {
			continue
		}
		for _, name := range model.Below(each["iface"]) {
			link := own
			link.Why = each["iface"] + " has " + link.Why
			if name != each["iface"] {
				link.Why += ", and depends on " + name
			}
			found[name] = link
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
