package network

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
)

// refuseLockout rejects an edit that touches an interface with the node's address or a corosync link, or one below it.
func (e *networkEdit) refuseLockout(ctx context.Context, network proxmox.NetworkConfig) {
	current, pending := layoutOf(network), pendingChanges(network)
	vital := e.vitalInterfaces(ctx, withActiveAddresses(network, pending))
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
	return slices.ContainsFunc(changed, func(attribute string) bool { return attribute != "comment" })
}

// losesDHCP reports whether the write of an interface removes an address that comes from DHCP or autoconfiguration.
func (e *networkEdit) losesDHCP(name string, current layout) bool {
	entry := e.planned[name]
	loses := func(method, family string) bool {
		return (method == "dhcp" || method == "auto") && settings.IsNull(entry.Values[family])
	}
	return entry.Exists() && !describes(entry, current[name]) && (loses(current[name]["method"], "ipv4") || loses(current[name]["method6"], "ipv6"))
}

func (e *networkEdit) refuseFor(name string, link vitalLink, lead string) {
	detail := lead + link.why + ".\n\n"
	if link.corosync {
		detail += "A node without a corosync link loses quorum, and with HA active it resets itself, which stops all its guests. "
	}
	detail += "If the planned network keeps that address reachable, or the node does not need it, set allow_lockout = true, and have the node's console at hand."
	switch {
	case e.planned[name].Exists():
	case e.isSingle:
		detail += " To destroy the interface, apply that setting first, and destroy it in a second run."
	default:
		detail += ` To leave the interface on the node instead, set on_removal = "keep" in its entry. Apply that before you remove the entry, ` +
			"and either setting before a destroy."
	}
	e.diags.AddAttributeError(e.pathOf(name), link.risk(e.node), detail)
}

// withActiveAddresses adds the addresses that pending changes remove, because the node still has them.
func withActiveAddresses(network proxmox.NetworkConfig, pending []pendingChange) proxmox.NetworkConfig {
	network.Interfaces = slices.Clone(network.Interfaces)
	for _, change := range pending {
		for _, line := range change.removed {
			cidr, isAddress := strings.CutPrefix(line, "address ")
			if !isAddress {
				continue
			}
			address, _, _ := strings.Cut(cidr, "/")
			for _, owner := range change.owners {
				network.Interfaces = append(network.Interfaces, proxmox.Object{"iface": owner, "address": address})
			}
		}
	}
	return network
}

// warnOfLostAddresses warns if allow_lockout lets the final network lose an address that the node depends on.
func (e *networkEdit) warnOfLostAddresses(ctx context.Context, network proxmox.NetworkConfig, final layout) {
	vital, _ := vitalAddresses(ctx, e.data.Client, e.node) // allow_lockout also serves a token that cannot read them.
	current := layoutOf(network)
	active := withActiveAddresses(network, pendingChanges(network)).Interfaces
	for _, address := range slices.SortedFunc(maps.Keys(vital), netip.Addr.Compare) {
		isActive := slices.ContainsFunc(active, func(each proxmox.Object) bool {
			return each["address"] == address.String() || each["address6"] == address.String()
		})
		var cause string
		switch holder := final.holderOf(address); {
		case !isActive:
			continue
		case holder == "" && e.isSingle:
			cause = "Each interface is reloaded by itself, so the address is gone before another can get it. To move the address, " + changeInOneReload
		case holder == "":
			cause = "No interface has that address afterwards."
		case final[holder]["autostart"] != "1" && current[current.holderOf(address)]["autostart"] == "1":
			cause = holder + " has that address, but does not start automatically."
		case !final.hasCardBelow(holder) && current.hasCardBelow(current.holderOf(address)):
			cause = holder + " has that address, but is connected to no network card."
		case final.filtersVLANOf(holder) && !current.filtersVLANOf(holder):
			cause = holder + " has that address, but the vlans of " + parentOf(final[holder]) + " lack its VLAN " + final[holder]["vlan-id"] + "."
		default:
			continue
		}
		e.diags.AddWarning("The apply removes a management address of node "+e.node,
			"Node "+e.node+" loses "+vital[address].why+". "+cause+" The provider cannot revert a change that cuts it off. "+
				"Unless the node stays reachable in another way, correct the configuration.")
	}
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

// filtersVLANOf reports whether an interface is a VLAN on a bridge that does not allow that VLAN on its ports.
func (l layout) filtersVLANOf(name string) bool {
	const untagged = 1
	id, _ := strconv.Atoi(l[name]["vlan-id"])
	bridge := l[parentOf(l[name])]
	allowed := strings.Fields(bridge["bridge_vids"])
	if id <= untagged || bridge["bridge_vlan_aware"] == "" || len(allowed) == 0 {
		return false
	}
	return !slices.ContainsFunc(allowed, func(each string) bool {
		from, to, _ := strings.Cut(each, "-")
		first, _ := strconv.Atoi(from)
		last, _ := strconv.Atoi(to)
		return first <= id && id <= max(first, last)
	})
}

// holderOf returns the interface that has an address, or "".
func (l layout) holderOf(address netip.Addr) string {
	for _, name := range l.names() {
		for _, key := range []string{"cidr", "cidr6"} {
			if prefix, err := netip.ParsePrefix(l[name][key]); err == nil && prefix.Addr() == address {
				return name
			}
		}
	}
	return ""
}

// hasCardBelow reports whether an interface leads to one that this provider cannot create, such as a network card.
func (l layout) hasCardBelow(name string) bool {
	var network proxmox.NetworkConfig
	for _, each := range l {
		each = maps.Clone(each)
		for _, other := range l.names() {
			if l[other]["type"] == "ovs-bond" && parentOf(l[other]) == each["iface"] {
				each["ovs_ports"] += " " + other
			}
		}
		network.Interfaces = append(network.Interfaces, each)
	}
	for lower := range lowerInterfaces(network, name) {
		if l[lower] != nil && interfaceTypes[pveTypeName(l[lower]["type"])] == "" {
			return true
		}
	}
	return false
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
