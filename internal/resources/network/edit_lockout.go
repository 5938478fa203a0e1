package network

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"terraform-provider-proxmox/internal/engine/netmodel"
	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
)

// refuseLockout rejects an edit that touches an interface with the node's address or a corosync link, or one below it.
func (e *networkEdit) refuseLockout(ctx context.Context, network proxmox.NetworkConfig) {
	current, pending := layoutOf(network), pendingChanges(network)
	vital, final := e.vitalInterfaces(ctx, network), current.with(e.changesOf(current))
	for _, name := range e.edited() {
		isStaged := slices.ContainsFunc(pending, func(change pendingChange) bool {
			return slices.Contains(change.owners, name) && slices.ContainsFunc(change.lines(), isNotComment)
		})
		link, isVital := vital[name]
		switch {
		case e.diags.HasError():
			return
		case e.losesDHCP(name, current):
			e.diags.AddAttributeError(e.pathOf(name), name+" would lose its DHCP address",
				"The Proxmox VE API supports only static addresses, and any change removes DHCP from the interface. Configure a static "+
					"address, leave the interface unchanged, or edit /etc/network/interfaces on the node. If the interface needs no address, set "+
					"allow_lockout = true.")
		case isVital && (isStaged || e.affectsTraffic(name, current, final)):
			e.refuseFor(name, link, "")
		}
		for _, port := range portsOf(e.planned[name]) {
			if link, is := vital[port]; is && !slices.Contains(portsIn(current[name]), port) && !e.diags.HasError() {
				e.refuseFor(name, link, name+" would take over port "+port+": ")
			}
		}
	}
}

// affectsTraffic reports whether the edit of an interface may affect its traffic. A value that it already has does not.
func (e *networkEdit) affectsTraffic(name string, current, final layout) bool {
	if !e.planned[name].Exists() {
		return true
	}
	changed := differences(e.actual(name, current), e.planned[name])
	hasOtherEffect := slices.ContainsFunc(changed, func(attribute string) bool {
		if attribute == "autostart" { // A card that is in use is up already.
			return !isCard(e.planned[name]) || final[name]["autostart"] != "1"
		}
		return attribute != "comment" && attribute != "mtu"
	})
	if hasOtherEffect || !slices.Contains(changed, "mtu") {
		return hasOtherEffect
	}
	return current.model().MTU(name) != final.model().MTU(name) || !e.isKnown()
}

// losesDHCP reports whether the write of an interface removes an address that comes from DHCP or autoconfiguration.
func (e *networkEdit) losesDHCP(name string, current layout) bool {
	entry := e.planned[name]
	loses := func(method, family string) bool {
		return (method == "dhcp" || method == "auto") && settings.IsNull(entry.Values[family])
	}
	isWritten := entry.Exists() && !describes(entry, current[name])
	return isWritten && (loses(current[name]["method"], "ipv4") || loses(current[name]["method6"], "ipv6"))
}

func (e *networkEdit) refuseFor(name string, link netmodel.VitalLink, lead string) {
	detail := lead + link.Why + ".\n\n"
	if link.IsCorosync {
		detail += "A node without a corosync link loses quorum, and with HA active it resets itself, which stops all its guests. "
	}
	const removedBlock = "replace the resource with this block, and apply:\n  removed {\n    from = <address>\n    lifecycle { destroy = false }\n  }\n\n"
	switch {
	case !e.isRemoved(name):
		detail += "If the planned network keeps that address reachable, or the node does not need it, set allow_lockout = true, and have the node's console at hand."
	case e.isSingle:
		detail += "To leave the interface on the node, " + removedBlock +
			"Only if the node does not need the interface, apply allow_lockout = true, and destroy it in a second run."
	default:
		detail += "To leave all interfaces on the node, " + removedBlock + `To leave only this one, apply on_removal = "keep" in its entry before you remove it. ` +
			"Only if the node does not need the interface, set allow_lockout = true; before a destroy, apply that setting first."
	}
	if link.IsCorosync && !e.isRemoved(name) {
		detail += ` For the steps in a cluster, see "Change the nodes of a cluster" in the guide "Bridges, VLANs and SDN".`
	}
	e.diags.AddAttributeError(e.pathOf(name), link.Risk(e.node), detail)
}

// modesOfSwitch are the modes of a bond that lose packets on ordinary ports of a switch.
var modesOfSwitch = []string{"balance-rr", "balance-xor", "broadcast", "802.3ad", "lacp-balance-slb", "lacp-balance-tcp"}

// warnOfLostAddresses warns if allow_lockout lets the final network lose an address that the node depends on.
func (e *networkEdit) warnOfLostAddresses(ctx context.Context, network proxmox.NetworkConfig, final layout) {
	vitals, _ := netmodel.ReadVitals(ctx, e.data.Client, e.node) // allow_lockout also serves a token that cannot read them.
	current, active := layoutOf(network), withActiveAddresses(network)
	moved := final.model().PortsMovedSince(current.model())
	isMoved := func(port string) bool { return slices.Contains(moved, port) }
	needsSwitch := func(bond string) bool {
		return slices.Contains(modesOfSwitch, final[bond]["bond_mode"]) && final[bond]["bond_mode"] != current[bond]["bond_mode"]
	}
	for _, address := range slices.SortedFunc(maps.Keys(vitals.Own), netip.Addr.Compare) {
		var cause string
		switch was, holder := current.holderOf(address), final.holderOf(address); {
		case !slices.ContainsFunc(active, func(each proxmox.Object) bool { return hasAddress(each, address) }):
			continue
		case holder == "" && e.isSingle && e.isRemoved(e.names()[0]):
			cause = "The interface is deleted. " + objects.HowToForget + " To move the address, " + changeInOneReload
		case holder == "" && e.isSingle:
			cause = "Each interface is reloaded by itself, so the address is gone before another can get it. To move the address, " + changeInOneReload
		case holder == "":
			cause = "No interface has that address afterwards."
		case final[holder]["autostart"] != "1" && current[was]["autostart"] == "1":
			cause = holder + " has that address, but does not start automatically."
		case !final.model().PathOf(holder).HasCard && current.model().PathOf(was).HasCard:
			cause = holder + " has that address, but is connected to no network card."
		case current.hasGatewayFor(address) && !final.hasGatewayFor(address):
			cause = holder + " has that address, but without a gateway it is reachable only from its own subnet."
		case slices.ContainsFunc(final.model().Below(holder), needsSwitch):
			cause = holder + " has that address, but depends on a bond whose new mode works only if the switch has the same mode for its ports."
		case slices.ContainsFunc(final.model().Below(holder), isMoved):
			cause = holder + " has that address, but its port comes from a bridge or bond that stays, and one reload can leave such a port in neither. " +
				"Free the port in an earlier apply, or delete the old interface in this one. Otherwise be ready to run `ifreload -a` at the console."
		default:
			continue
		}
		e.warnOfLoss(vitals.Own[address], cause)
	}
}

func (e *networkEdit) warnOfLoss(link netmodel.VitalLink, cause string) {
	e.diags.AddWarning("The apply removes a management address of node "+e.node,
		"Node "+e.node+" loses "+link.Why+". "+cause+" The provider cannot revert a change that cuts it off. "+
			"Unless the node stays reachable in another way, correct the configuration.")
}

// warnOfTypos warns of the new settings that PVE accepts although they can hardly work.
func (e *networkEdit) warnOfTypos(current, changes layout) {
	final := current.with(changes).model()
	for _, name := range changes.names() {
		was, to := current[name], changes[name]
		for _, lower := range final.Below(name) {
			if to != nil && final.IsAbsentCard(lower) && !slices.Contains(current.model().Below(name)[1:], lower) {
				e.diags.AddWarning("A network interface needs a card that its node lacks",
					"Node "+e.node+" has a stanza for "+lower+", but no such network card, as after a card was replaced or renamed. The reload may fail after it has "+
						"removed the ports that work, which cuts off whatever needs them. Correct the name: `ip -brief link` on the node lists its cards.")
			}
		}
		for _, suffix := range []string{"", "6"} {
			subnet, _ := netip.ParsePrefix(to["cidr"+suffix])
			gateway, _ := netip.ParseAddr(to["gateway"+suffix])
			isNew := to["cidr"+suffix] != was["cidr"+suffix] || to["gateway"+suffix] != was["gateway"+suffix]
			isOutsideSubnet := gateway.IsValid() && !gateway.IsLinkLocalUnicast() && !subnet.Contains(gateway)
			if e.allowsLockout && isNew && isOutsideSubnet {
				e.diags.AddAttributeWarning(e.pathOf(name), "The gateway of a node is outside its subnet",
					fmt.Sprintf("%s of node %s gets the address %s and the gateway %s. Unless your hosting provider requires that, correct them: "+
						"with a wrong gateway, the node is reachable only from its own subnet.", name, e.node, subnet, gateway))
			}
		}
	}
}

// hasGatewayFor reports whether the node has a default gateway for the IP version of an address.
func (l layout) hasGatewayFor(address netip.Addr) bool {
	uplink, _ := l.model().Gateway(address)
	return uplink != ""
}

// warnOfLostDHCP warns if allow_lockout lets a write remove an address from DHCP or autoconfiguration, which no diff shows.
func (e *networkEdit) warnOfLostDHCP(current layout) {
	for _, name := range e.edited() {
		if e.losesDHCP(name, current) {
			e.diags.AddAttributeWarning(e.pathOf(name), "The apply removes a management address of node "+e.node,
				"If the node needs the DHCP address of "+name+", configure it as a static address. The Proxmox VE API supports no other, so any "+
					"change removes DHCP and autoconfiguration from the interface. The provider cannot revert a change that cuts the node off.")
		}
	}
}

// holderOf returns the interface that has an address, or "".
func (l layout) holderOf(address netip.Addr) string {
	for _, name := range l.names() {
		if hasAddress(l[name], address) {
			return name
		}
	}
	return ""
}

func hasAddress(each proxmox.Object, address netip.Addr) bool {
	return slices.ContainsFunc([]string{"cidr", "cidr6"}, func(key string) bool {
		prefix, err := netip.ParsePrefix(each[key])
		return err == nil && prefix.Addr() == address
	})
}

// portsOf returns the ports and bond members that an interface uses exclusively.
func portsOf(d settings.Document) []string {
	var ports []string
	for _, group := range []string{"bridge", "bond", "ovs_bridge", "ovs_bond"} {
		fields := settings.Fields(d.Values[group])
		ports = slices.Concat(ports, settings.ItemsOf(fields["ports"]), settings.ItemsOf(fields["slaves"]))
	}
	return ports
}
