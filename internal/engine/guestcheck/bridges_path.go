package guestcheck

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"terraform-provider-proxmox/internal/engine/guestnet"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/netmodel"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/forecast"
	"terraform-provider-proxmox/internal/tfbase/run"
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
	vital, err := netmodel.VitalAddresses(ctx, c.Client, c.Node)
	for _, each := range blocked {
		if _, isVital := netmodel.LinkOn(network[each.Name], vital); isVital {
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
	config, err := c.Client.View.NetworkConfig(ctx, c.Node)
	planned := c.Client.View.PlannedInterfaces(c.Node)
	if err != nil {
		return nil
	}
	hasUnknownSettings := planned[bridge] == nil && c.Client.View.ChangesInterface(c.Node, bridge)
	if hasUnknownSettings {
		return nil
	}
	network := netmodel.Of(config)
	for name, each := range planned {
		each = maps.Clone(each)
		each["exists"] = network[name]["exists"]
		network[name] = each
	}
	maps.DeleteFunc(network, func(name string, _ proxmox.Object) bool {
		return planned[name] == nil && c.Data.Run().IsDestroyed(run.ResourceID{Type: "network_interface", ID: c.Node + "/" + name})
	})
	return network
}
