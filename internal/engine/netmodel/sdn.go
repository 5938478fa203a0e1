package netmodel

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

const (
	zonesPath   proxmox.ObjectPath = "/cluster/sdn/zones"
	subnetsPath                    = proxmox.VNetsPath + "/{vnet}/subnets"
)

// SDN has the zones, VNets and subnets of a cluster by the ids of their resources, as far as the token sees them.
type SDN struct{ zones, vnets, subnets sdnList }

type sdnList map[string]proxmox.Object

// ReadSDN returns the SDN that the nodes run, and the one that they get when it is applied.
func ReadSDN(ctx context.Context, client *proxmox.Client) (applied, configured SDN, err error) {
	applied.zones, configured.zones, err = readSDNList(ctx, client, zonesPath, nil, func(zone proxmox.Object) string { return zone["zone"] })
	if err != nil || len(applied.zones)+len(configured.zones) == 0 {
		return applied, configured, err
	}
	applied.vnets, configured.vnets, err = readSDNList(ctx, client, proxmox.VNetsPath, nil, func(vnet proxmox.Object) string { return vnet["vnet"] })
	return applied, configured, err
}

// ReadSDNWithSubnets is [ReadSDN] with the subnets of simple zones, which take a call for each VNet.
func ReadSDNWithSubnets(ctx context.Context, client *proxmox.Client) (applied, configured SDN, err error) {
	applied, configured, err = ReadSDN(ctx, client)
	applied.subnets, configured.subnets = sdnList{}, sdnList{}
	if err != nil {
		return applied, configured, err
	}
	routed := slices.DeleteFunc(slices.Collect(maps.Keys(configured.vnets)), func(name string) bool {
		return configured.zones[configured.vnets[name]["zone"]]["type"] != "simple"
	})
	type versions struct{ applied, configured sdnList }
	subnets, err := proxmox.ReadAll(routed, func(name string) (versions, error) {
		was, is, err := readSDNList(ctx, client, subnetsPath, map[string]string{"vnet": name}, func(subnet proxmox.Object) string { return name + "/" + subnet["cidr"] })
		if apierrors.IsNotFound(err) {
			return versions{}, nil
		}
		return versions{was, is}, err
	})
	for _, each := range subnets {
		maps.Copy(applied.subnets, each.applied)
		maps.Copy(configured.subnets, each.configured)
	}
	return applied, configured, err
}

// readSDNList reads a list with its pending changes, and returns it without them and with them.
func readSDNList(ctx context.Context, client *proxmox.Client, at proxmox.ObjectPath, names map[string]string, idOf func(proxmox.Object) string) (applied, configured sdnList, _ error) {
	all, err := client.View.List(ctx, at, names, url.Values{"pending": {"1"}})
	applied, configured = sdnList{}, sdnList{}
	for _, each := range all {
		changed := maps.Clone(each)
		for _, pending := range proxmox.NestedObjects(each["pending"]) {
			maps.Copy(changed, pending)
			maps.DeleteFunc(changed, func(key, _ string) bool { return pending[key] == "deleted" })
		}
		if each["state"] != "new" {
			applied[idOf(each)] = each
		}
		if each["state"] != "deleted" {
			configured[idOf(each)] = changed
		}
	}
	return applied, configured, err
}

// Planned returns the SDN with the changes and deletions that the run has planned so far.
func (s SDN) Planned(client *proxmox.Client) SDN {
	return SDN{s.zones.planned(client, zonesPath, "SDN zone"), s.vnets.planned(client, proxmox.VNetsPath, "VNet"), s.subnets.planned(client, subnetsPath, "SDN subnet")}
}

func (l sdnList) planned(client *proxmox.Client, at proxmox.ObjectPath, noun string) sdnList {
	planned, all := client.Facts.Objects(string(at)), sdnList{}
	for id, each := range l {
		if isDeleted := len(planned[id].Values) == 0 && objects.PlansChangeOf(client, noun+" "+id); !isDeleted {
			all[id] = each
		}
	}
	for id, each := range planned {
		if each.IsOwn && len(each.Values) > 0 {
			changed := proxmox.Object{}
			maps.Copy(changed, l[id])
			maps.Copy(changed, each.Values)
			all[id] = changed
		}
	}
	return all
}

// The extra keys that the SDN gives an interface.
const (
	// gatewaysKey has the addresses of a VNet in a simple zone.
	gatewaysKey = "subnet-gateways"
	// guestsOfKey names the bridge whose guests with a VNet's VLAN share its second bridge.
	guestsOfKey = "shared-with-guests-of"
	// namesakeKey marks a VNet that has the name of one of the node's own interfaces.
	namesakeKey = "has-namesake"
	// serviceVLANsKey describes the QinQ zones on a bridge. Only they can take a VLAN from its guests.
	serviceVLANsKey = "service-vlans"
	// serviceTagsKey names the zone that makes a bridge filter by the tags of 802.1ad.
	serviceTagsKey = "service-tags-of"
)

// WithSDN returns the network of a node with the devices that PVE creates there for the VNets. It leaves out those that
// can take nothing from the node: of VXLAN, of Open vSwitch, and in a VRF. A value that is unknown creates no device.
func (n Network) WithSDN(sdn SDN, node string) Network {
	all, gateways := n.With(nil), sdn.gateways()
	for _, name := range slices.Sorted(maps.Keys(sdn.vnets)) {
		vnet := sdn.vnets[name]
		zone := sdn.zones[vnet["zone"]]
		if !isOnNode(zone, node) {
			continue
		}
		device := createdBridge(name, "a VNet of SDN zone "+vnet["zone"])
		switch {
		case zone["type"] == "simple" && zone["dedicated-vrf"] != "1":
			device[gatewaysKey] = strings.Join(gateways[name], " ")
		case zone["bridge"] != "" && n[zone["bridge"]] == nil: // Its guests reach nothing.
		case n[zone["bridge"]]["type"] != "bridge":
			continue
		case zone["type"] == "vlan":
			device["bridge_ports"] = all.addVLAN(name, zone["bridge"], vnet["tag"])
		case zone["type"] == "qinq":
			device["bridge_ports"] = all.addServiceVLAN(vnet["zone"], zone)
		}
		device["mtu"], device["bridge_vlan_aware"] = zone["mtu"], vnet["vlanaware"]
		if kind := n[name]["type"]; kind != "" && kind != "unknown" {
			device[namesakeKey] = "1"
		}
		all.merge(device)
	}
	return all
}

func isOnNode(zone proxmox.Object, node string) bool {
	nodes := codec.SplitList(zone["nodes"])
	return len(nodes) == 0 || slices.Contains(nodes, node)
}

// OversizedZones describes the zones of a node whose MTU exceeds that of their bridge.
func (s SDN) OversizedZones(n Network, node string) (lines []string) {
	for _, name := range slices.Sorted(maps.Keys(s.zones)) {
		zone := s.zones[name]
		size, _ := strconv.Atoi(zone["mtu"])
		if bridge := zone["bridge"]; isOnNode(zone, node) && n[bridge]["type"] == "bridge" && size > n.MTU(bridge) {
			lines = append(lines, fmt.Sprintf("Zone %s has the MTU %d, but its bridge %s on node %s has %d.", name, size, bridge, node, n.MTU(bridge)))
		}
	}
	return lines
}

// VNetsOn returns the VNets whose zone needs a bridge of a node.
func (s SDN) VNetsOn(node, bridge string) (names []string) {
	for name, vnet := range s.vnets {
		if zone := s.zones[vnet["zone"]]; zone["bridge"] == bridge && isOnNode(zone, node) {
			names = append(names, name)
		}
	}
	return names
}

// VNetsOfChangedBridges returns the sorted VNets whose devices depend on what a change does to their bridge.
func (s SDN) VNetsOfChangedBridges(node string, before, after Network) (names []string) {
	for name := range after {
		staysAware := before.IsVLANAware(name) && after.IsVLANAware(name)
		staysPlain := before.IsPlainBridge(name) && after.IsPlainBridge(name) && slices.Equal(before.Ports(name), after.Ports(name))
		staysOVS := before[name]["type"] == after[name]["type"] && after[name]["type"] != "bridge"
		if after.IsBridge(name) && !staysAware && !staysPlain && !staysOVS {
			names = append(names, s.VNetsOn(node, name)...)
		}
	}
	slices.Sort(names)
	return names
}

// gateways returns the addresses that the subnets give each VNet.
func (s SDN) gateways() map[string][]string {
	all := map[string][]string{}
	for _, id := range slices.Sorted(maps.Keys(s.subnets)) {
		vnet, cidr, _ := strings.Cut(id, "/")
		if subnet, err := netip.ParsePrefix(cidr); err == nil {
			all[vnet] = append(all[vnet], s.subnets[id]["gateway"]+"/"+strconv.Itoa(subnet.Bits()))
		}
	}
	return all
}

// merge adds an interface. If the interfaces file has a stanza with its name, ifupdown2 combines the two.
func (n Network) merge(device proxmox.Object) {
	merged := proxmox.Object{}
	maps.Copy(merged, n[device["iface"]])
	maps.Copy(merged, device)
	n[device["iface"]] = merged
}

// addVLAN adds what connects a VNet to a VLAN of a bridge, and returns the VNet's port.
func (n Network) addVLAN(vnet, bridge, tag string) (port string) {
	vlan, err := strconv.Atoi(tag)
	switch {
	case err != nil:
		return ""
	case n.IsVLANAware(bridge):
		return bridge + "." + tag
	}
	devices := n.Ports(bridge)
	for i := range devices {
		devices[i] += "." + tag
	}
	second := createdBridge(secondBridge(bridge, vlan), "which Proxmox VE creates for VNet "+vnet, devices...)
	second[guestsOfKey] = bridge
	n.merge(second)
	return second["iface"]
}

// addServiceVLAN adds the bridge of a QinQ zone on its outer VLAN, and returns it.
func (n Network) addServiceVLAN(id string, zone proxmox.Object) string {
	bridge, tag, is8021ad := zone["bridge"], zone["tag"], zone["vlan-protocol"] == "802.1ad"
	if _, err := strconv.Atoi(tag); err != nil {
		return ""
	}
	if use := id + ":" + tag + ":" + zone["vlan-protocol"] + " "; !strings.Contains(n[bridge][serviceVLANsKey], use) {
		n.merge(proxmox.Object{"iface": bridge, serviceVLANsKey: n[bridge][serviceVLANsKey] + use})
	}
	var port string
	switch ports := n.Ports(bridge); {
	case n.IsVLANAware(bridge):
		port = bridge + "." + tag
		if is8021ad {
			n.merge(proxmox.Object{"iface": bridge, serviceTagsKey: id})
		}
	case len(ports) > 0 && !is8021ad: // A device for 802.1ad takes no frame with an ordinary tag.
		port = ports[0] + "." + tag // PVE gives it another name, but Linux has only one device for a VLAN.
	}
	n.merge(createdBridge("z_"+id, "the bridge of SDN zone "+id, port))
	return "z_" + id
}

// Bridges returns the bridges of the zones.
func (s SDN) Bridges() (bridges []string) {
	for _, zone := range s.zones {
		bridges = append(bridges, zone["bridge"])
	}
	return bridges
}

// GuestsAtRisk returns the bridges and VNets whose guests may lose their way to the switch with a change of the SDN.
func GuestsAtRisk(before, after Network) (bridges []string) {
	for _, name := range after.names() {
		isCutVNet := after[name][roleKey] != "" && before[name] != nil && before.GuestPath(name, 0).IsOpen() && !after.GuestPath(name, 0).IsOpen()
		if isCutVNet || after[name][serviceVLANsKey] != before[name][serviceVLANsKey] {
			bridges = append(bridges, name)
		}
	}
	for name, each := range before {
		if each[guestsOfKey] != "" && after[name] == nil {
			bridges = append(bridges, each[guestsOfKey])
		}
		if MovesSubnet(before, after, name) {
			bridges = append(bridges, name)
		}
	}
	return bridges
}

// MovesSubnet reports whether a bridge or VNet is deleted, and another interface gets its subnet. A reload keeps a
// bridge with its address while a guest is connected, and its route then wins.
func MovesSubnet(before, after Network, bridge string) bool {
	if after[bridge] != nil {
		return false
	}
	return slices.ContainsFunc(prefixesOf(before[bridge]), func(prefix netip.Prefix) bool {
		return slices.ContainsFunc(after.names(), func(name string) bool {
			return slices.ContainsFunc(prefixesOf(after[name]), prefix.Overlaps) && !slices.ContainsFunc(prefixesOf(before[name]), prefix.Overlaps)
		})
	})
}

// DeletesVLANDevices reports whether a VNet takes the devices with it on which the running guests with its VLAN depend.
func DeletesVLANDevices(before, after Network, bridge string, vlan int) bool {
	name := secondBridge(bridge, vlan)
	return before[name][guestsOfKey] != "" && after[name] == nil
}
