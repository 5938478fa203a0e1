package network

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"terraform-provider-proxmox/internal/engine/netmodel"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
)

// refuseLockout rejects an edit that touches an interface with the node's address or a corosync link, or one below it.
func (e *networkEdit) refuseLockout(ctx context.Context, network proxmox.NetworkConfig) {
	current, pending := layoutOf(network), pendingChanges(network)
	vital := e.vitalInterfaces(ctx, network)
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
		case isVital && (isStaged || e.affectsTraffic(name, current)):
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
func (e *networkEdit) affectsTraffic(name string, current layout) bool {
	if !e.planned[name].Exists() {
		return true
	}
	changed := differences(e.actual(name, current), e.planned[name])
	final := current.with(e.changesOf(current))
	keepsMTU := e.isKnown() && current.model().MTU(name) == final.model().MTU(name)
	return slices.ContainsFunc(changed, func(attribute string) bool {
		switch attribute {
		case "mtu":
			return !keepsMTU
		case "autostart": // A card that is in use is up already.
			return !isCard(e.planned[name]) || final[name]["autostart"] != "1"
		}
		return attribute != "comment"
	})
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
	detail += "If the planned network keeps that address reachable, or the node does not need it, set allow_lockout = true, and have the node's console at hand."
	switch {
	case !e.isRemoved(name):
	case e.isSingle:
		detail += " To destroy the interface, apply that setting first, and destroy it in a second run."
	default:
		detail += ` To leave the interface on the node instead, set on_removal = "keep" in its entry. Apply that before you remove the entry, ` +
			"and either setting before a destroy."
	}
	e.diags.AddAttributeError(e.pathOf(name), riskOf(link, e.node), detail)
}

// warnOfLostAddresses warns if allow_lockout lets the final network lose an address that the node depends on.
func (e *networkEdit) warnOfLostAddresses(ctx context.Context, network proxmox.NetworkConfig, final layout) {
	vital, _ := netmodel.VitalAddresses(ctx, e.data.Client, e.node) // allow_lockout also serves a token that cannot read them.
	current, active := layoutOf(network), withActiveAddresses(network)
	moved := final.model().PortsMovedSince(current.model())
	isMoved := func(port string) bool { return slices.Contains(moved, port) }
	for _, address := range slices.SortedFunc(maps.Keys(vital), netip.Addr.Compare) {
		var cause string
		switch was, holder := current.holderOf(address), final.holderOf(address); {
		case !slices.ContainsFunc(active, func(each proxmox.Object) bool { return hasAddress(each, address) }):
			continue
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
		case slices.ContainsFunc(final.model().Below(holder), isMoved):
			cause = holder + " has that address, but its port comes from a bridge or bond that stays, and one reload can leave such a port in neither. " +
				"Free the port in an earlier apply, or delete the old interface in this one. Otherwise be ready to run `ifreload -a` at the console."
		default:
			continue
		}
		e.warnOfLoss(vital[address], cause)
	}
}

func (e *networkEdit) warnOfLoss(link netmodel.VitalLink, cause string) {
	e.diags.AddWarning("The apply removes a management address of node "+e.node,
		"Node "+e.node+" loses "+link.Why+". "+cause+" The provider cannot revert a change that cuts it off. "+
			"Unless the node stays reachable in another way, correct the configuration.")
}

// checkBlockedAddresses reports the addresses whose VLAN no longer arrives. That may be due to an interface which is not below them.
func (e *networkEdit) checkBlockedAddresses(ctx context.Context, before, after netmodel.Network, guests []guestDevice) {
	all := after.BlockedSince(before)
	remedy := "Choose another VLAN, or correct the other interface."
	if len(all) == 0 {
		left := guestBridges(before, guests)
		after = after.With(left).With(guestBridges(after, guests))
		all = after.BlockedSince(before.With(left))
		remedy = "That bridge stays until the node reboots, so give these guests a VLAN-aware bridge, and reboot the node before it uses that VLAN."
	}
	for _, blocked := range all {
		vital, _ := netmodel.VitalAddresses(ctx, e.data.Client, e.node) // Without allow_lockout, refuseLockout has reported an error.
		link, isVital := netmodel.LinkOn(after[blocked.Name], vital)
		cause := "No traffic reaches " + blocked.Name + " from the switch, because " + blocked.Obstacle + ". " + remedy
		switch {
		case !isVital && e.data.Run().Await(ctx, func() bool { return e.isUnblockedByOthers(after, blocked.Name) }):
		case !isVital:
			e.diags.AddWarning("An address of a node does not reach the switch", "On node "+e.node+": "+cause)
		case e.allowsLockout:
			e.warnOfLoss(link, cause)
		default:
			e.diags.AddError(riskOf(link, e.node), blocked.Name+" has "+link.Why+". "+cause+"\n\nIf the node does not need the address, set allow_lockout = true.")
		}
	}
}

// isUnblockedByOthers reports whether the run's other resources delete a blocked interface, or let its VLAN through.
func (e *networkEdit) isUnblockedByOthers(after netmodel.Network, name string) bool {
	isDeleted := !e.planned[name].Exists() && e.data.Run().IsDestroyed(e.idOf(name))
	others := netmodel.Network(e.data.Client.View.PlannedInterfaces(e.node))
	return isDeleted || others.With(after).PathOf(name).Obstacle == ""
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

// checkNewAddresses reports a new address that takes the node's route to its gateway.
func (e *networkEdit) checkNewAddresses(current, changes layout) {
	final := current.with(changes)
	for _, name := range changes.names() {
		for _, suffix := range []string{"", "6"} {
			cidr := changes[name]["cidr"+suffix]
			subnet, _ := netip.ParsePrefix(cidr)
			uplink, gateway := final.gateway("gateway" + suffix)
			isNew := cidr != current[name]["cidr"+suffix] || changes[name]["gateway"+suffix] != current[name]["gateway"+suffix]
			if !isNew || !subnet.Contains(gateway) || gateway.IsLinkLocalUnicast() {
				continue
			}
			const summary = "A new address may cut a node off from its gateway"
			detail := fmt.Sprintf("%s of node %s gets the address %s, but the node reaches its gateway %s through %s. ", name, e.node, cidr, gateway, uplink)
			switch {
			case subnet.Addr() == gateway && !e.allowsLockout:
				e.diags.AddAttributeError(e.pathOf(name), summary, detail+"Choose another address, or set allow_lockout = true.")
			case subnet.Addr() == gateway:
				e.diags.AddAttributeWarning(e.pathOf(name), summary, detail+"Choose another address.")
			case uplink != name:
				e.diags.AddAttributeWarning(e.pathOf(name), summary, detail+"Linux may send the traffic for that subnet through either interface. Give each interface its own subnet.")
			}
		}
	}
}

// gateway returns the interface that has a default gateway under one of [gatewayKeys], and that gateway.
func (l layout) gateway(key string) (string, netip.Addr) {
	for _, name := range l.names() {
		if address, err := netip.ParseAddr(l[name][key]); err == nil {
			return name, address
		}
	}
	return "", netip.Addr{}
}

// hasGatewayFor reports whether the node has a default gateway for the IP version of an address.
func (l layout) hasGatewayFor(address netip.Addr) bool {
	key := "gateway"
	if address.Is6() {
		key = "gateway6"
	}
	uplink, _ := l.gateway(key)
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
