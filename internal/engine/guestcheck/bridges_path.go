package guestcheck

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"terraform-provider-proxmox/internal/engine/guestnet"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/netmodel"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/tfbase/forecast"
)

// checkVLANPath rejects a network device whose VLAN would cut the node off from the provider or its cluster. It warns if
// the node loses another address, and of a new or changed device whose VLANs do not reach the switch.
func checkVLANPath(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, slot string, port guestnet.Port, isUnchanged bool) {
	network := plannedNetwork(ctx, c, port.Bridge)
	at := settings.At("network").AtMapKey(slot)
	subject := fmt.Sprintf("%s of %s is on %s of node %s", slot, plannedName(c), port.Bridge, c.Node)
	vlan, _ := strconv.Atoi(port.VLAN)
	blocked := network.With(network.GuestBridges(port.Bridge, vlan)).BlockedSince(network)
	isSamePort := func(device string) bool { return guestnet.PortOf(device) == port }
	if len(blocked) > 0 && !slices.ContainsFunc(runningDevices(ctx, c), isSamePort) {
		lost, isVital, err := worstLoss(ctx, c, network, blocked)
		detail := fmt.Sprintf("%s, which is not VLAN-aware. When the guest runs, the node loses its address on %s, because %s. "+
			"Choose another vlan, or first make %s VLAN-aware and give the node its address on %[4]s.%d.", subject, lost.Name, lost.Obstacle, port.Bridge, vlan)
		if err != nil {
			detail += " The node may need that address, but the provider cannot read how the cluster reaches the node: " + err.Error()
		}
		switch {
		case !isVital:
			f.AddAttributeWarning(at.AtName("vlan"), "A guest's VLAN takes an address from its node", detail)
		case c.After().Up == predict.No:
			f.AddAttributeWarning(at.AtName("vlan"), "A guest's VLAN cuts its node off when the guest starts", detail)
		default:
			f.Forecast(forecast.Bridge.Finds(at.AtName("vlan"), "The vlan of "+slot+" would cut node "+c.Node+" off", detail))
		}
		return
	}
	if isUnchanged {
		return
	}
	for _, each := range netmodel.VLANsIn(port.VLAN + ";" + port.Trunks) {
		if obstacle := network.GuestPath(port.Bridge, each).Obstacle; obstacle != "" {
			f.AddAttributeWarning(at, "A guest's VLAN does not reach the switch",
				fmt.Sprintf("%s, where %s. The guest reaches nothing beyond the node in that VLAN. Change the node's network, or choose another VLAN or bridge.", subject, obstacle))
			return
		}
	}
}

// worstLoss returns a blocked interface through which the provider or corosync reaches the node, or else the first.
// If the cluster cannot be read, the interface with the gateway counts as such, and the first may be a corosync link.
func worstLoss(ctx context.Context, c *guestplan.Change, network netmodel.Network, blocked []netmodel.Blocked) (_ netmodel.Blocked, isVital bool, _ error) {
	vitals, err := netmodel.ReadVitals(ctx, c.Client, c.Node)
	for _, each := range blocked {
		if _, isVital := vitals.LinkOn(network, network[each.Name]); isVital {
			return each, true, nil
		}
		hasGateway := network[each.Name]["gateway"] != "" || network[each.Name]["gateway6"] != ""
		if err != nil && hasGateway {
			return each, true, err
		}
	}
	return blocked[0], false, err
}

// plannedNetwork returns the network of the guest's node with the changes that the run has planned so far. It is empty
// if it cannot be read, or if the settings of the bridge are unknown.
func plannedNetwork(ctx context.Context, c *guestplan.Change, bridge string) netmodel.Network {
	network, err := netmodel.ReadPlanned(ctx, c.Client, c.Node)
	hasUnknownSettings := c.Client.View.PlannedInterfaces(c.Node)[bridge] == nil && c.Client.View.ChangesInterface(c.Node, bridge)
	if err != nil || hasUnknownSettings {
		return nil
	}
	sdn, _, _ := netmodel.ReadSDN(ctx, c.Client) // Without it, the node's own interfaces are still checked.
	return network.WithSDN(sdn.Planned(c.Client), c.Node)
}
